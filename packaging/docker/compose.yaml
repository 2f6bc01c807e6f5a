# Builds and runs the relay: docker compose up --detach
# docs/docker.md explains it. The volume is named after this folder, so another folder or a "name:" starts without the mail.
services:
  holdmail:
    image: ghcr.io/holdmail/holdmail
    pull_policy: never
    build:
      context: ../..
      dockerfile: packaging/docker/Dockerfile.source
    restart: unless-stopped
    ports:
      # Only IPv4, because Docker would pass IPv6 clients on as if they came from your own network.
      - "0.0.0.0:4236:4236"
      # The status page, for this machine alone.
      - "127.0.0.1:4238:4238"
    volumes:
      - mail:/data
    environment:
      # docs/settings.md has all settings. A value here overrides the one of holdmail config set.
      HOLDMAIL_PUBLIC_URL: ""
      HOLDMAIL_PAGE_HOST_PORT: "4238"
    stop_grace_period: 20s
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    mem_limit: 512m

volumes:
  mail:
