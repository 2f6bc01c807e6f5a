# Replaces the relay of an Archon node. Copy it beside the node's docker-compose.yml, and keep its name: see docs/archon.md.
# The service keeps the node's settings, and so its Gatekeeper, Tor, Redis and port. Choose the store in the node's .env.
services:
  didcomm:
    image: holdmail-local # Build it yourself: Archon's updater sees only the node's folder.
    pull_policy: never
    build: !reset null # Otherwise Compose would build Archon's relay under this image's name.
    user: "65532:65532"
    volumes:
      - holdmail:/data
    healthcheck:
      test: [CMD, /holdmail, health, --fetch]
    stop_grace_period: 20s

volumes:
  holdmail:
