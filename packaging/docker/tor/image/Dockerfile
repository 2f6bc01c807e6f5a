# Debian's Tor. It runs as the relay's user, so that it can open the relay's socket.
FROM debian:stable-slim
RUN apt-get update && apt-get install --yes --no-install-recommends tor && rm -rf /var/lib/apt/lists/* && \
    install -d -m 700 -o 65532 -g 65532 /var/lib/tor /run/holdmail
COPY --chown=65532:65532 torrc /etc/tor/torrc
USER 65532:65532
CMD ["tor"]
