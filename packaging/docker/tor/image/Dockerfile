# Debian's Tor. It runs as the relay's user, so that it can open the relay's socket.
FROM debian:stable-slim
RUN apt-get update && apt-get install --yes --no-install-recommends tor && rm -rf /var/lib/apt/lists/* && \
    mkdir -p -m 700 /var/lib/tor /run/holdmail && chown 65532:65532 /var/lib/tor /run/holdmail
COPY --chown=65532:65532 torrc /etc/tor/torrc
USER 65532:65532
CMD ["tor"]
