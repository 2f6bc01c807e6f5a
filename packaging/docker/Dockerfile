# The image has the static binary, the certificate authorities, their licences and an empty data folder.
# The script "context" beside this file prepares the folder from which it is built. Dockerfile.source builds the same image from a clone.
FROM scratch
ARG TARGETARCH
ARG TARGETVARIANT
COPY ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY holdmail-$TARGETARCH$TARGETVARIANT /holdmail
COPY doc-$TARGETARCH$TARGETVARIANT /usr/share/doc
# A new volume takes its owner from this folder.
COPY --chown=65532:65532 data /data

USER 65532:65532
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/
ENV HOLDMAIL_DATA=/data
# A new container on the same volume is the same home computer.
ENV HOLDMAIL_PULL_ANY_COMPUTER=true
VOLUME /data
EXPOSE 4236
# A proxy stops routing to a container that is unhealthy, and only fetches can free the space of a full relay.
HEALTHCHECK --start-period=60s CMD ["/holdmail", "health", "--fetch"]
ENTRYPOINT ["/holdmail"]
CMD ["serve"]
