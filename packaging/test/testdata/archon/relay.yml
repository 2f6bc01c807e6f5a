# The last release stands in for the node's own relay.
services:
  didcomm:
    profiles: [didcomm]
    image: released
    build: {context: ., dockerfile: Dockerfile.didcomm, args: {GIT_COMMIT: unknown}}
    user: "1000:1000"
    ports: ["127.0.0.1:4236:4236"]
    healthcheck: {test: [CMD, node, health.js], interval: 10s}
    depends_on:
      gatekeeper: {condition: service_healthy}
      redis: {condition: service_healthy}
    environment:
      - ARCHON_DIDCOMM_DB=${ARCHON_DIDCOMM_DB:-memory}
      - ARCHON_DIDCOMM_TOR_PROXY=tor:9050
      - ARCHON_DIDCOMM_UPLOAD_LIMIT=
      - ARCHON_GATEKEEPER_URL=http://gatekeeper:4224
      - ARCHON_REDIS_URL=redis://redis:6379
