# Fetches webhooks from a relay elsewhere, and hands them to an app: see docs/docker.md.
name: holdmail-pull

services:
  pull:
    image: ghcr.io/holdmail/holdmail
    pull_policy: never
    build:
      context: ../../..
      dockerfile: packaging/docker/Dockerfile.source
    command: pull
    restart: unless-stopped
    volumes:
      - home:/data
    stop_grace_period: 30s # to finish a delivery
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

  # Put your own app here. This one accepts each request, and logs it.
  app:
    image: docker.io/library/caddy:2
    command: caddy respond --listen :3000 --access-log
    restart: unless-stopped

volumes:
  home:
