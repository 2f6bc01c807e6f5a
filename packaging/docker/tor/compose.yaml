# Runs a relay that senders reach only through Tor: see docs/docker.md.
name: holdmail-tor

services:
  holdmail:
    image: ghcr.io/holdmail/holdmail
    pull_policy: never
    build:
      context: ../../..
      dockerfile: packaging/docker/Dockerfile.source
    restart: unless-stopped
    depends_on: [tor] # its image gives the volume "socket" to the user of both
    ports:
      # The status page, for this machine alone.
      - "127.0.0.1:4238:4238"
    volumes:
      - mail:/data
      - socket:/run/holdmail
    environment:
      HOLDMAIL_ONION_LISTEN: /run/holdmail/onion.sock
      ARCHON_DIDCOMM_TOR_PROXY: tor:9050
      HOLDMAIL_PAGE_HOST_PORT: "4238"
    stop_grace_period: 20s
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    mem_limit: 512m

  tor:
    build: image
    restart: unless-stopped
    volumes:
      - key:/var/lib/tor
      - socket:/run/holdmail
    healthcheck:
      test: [CMD, test, -s, /var/lib/tor/holdmail/hostname]
      start_period: 60s
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

volumes:
  mail:
  key:
  socket:
