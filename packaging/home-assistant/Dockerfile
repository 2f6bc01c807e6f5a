FROM ghcr.io/holdmail/holdmail AS holdmail
FROM alpine:3
RUN apk add --no-cache jq
COPY --from=holdmail /holdmail /usr/bin/holdmail
COPY --from=holdmail /usr/share/doc/holdmail /usr/share/doc/holdmail
COPY run.sh /
CMD ["/run.sh"]
