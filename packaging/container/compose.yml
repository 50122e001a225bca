# One telemetry server per host, for production. The variables come from the file .env in this directory.
# See docs/operations/containers.md.

services:
  server:
    image: ${NETQ_IMAGE:-netq-server:latest}
    container_name: netq-ts
    hostname: ${NETQ_HOSTNAME:-netq-ts}
    restart: unless-stopped
    # A master hands over before it stops, and Redis waits for its replicas.
    stop_grace_period: 90s
    environment:
      NETQ_ADDRESS: ${NETQ_ADDRESS:?set it to the address of this host in the server list}
      NETQ_BIND_ADDRESS: 0.0.0.0
      NETQ_SERVERS: ${NETQ_SERVERS:-}
      NETQ_TIMER_SECONDS: ${NETQ_TIMER_SECONDS:-}
    # Each port must be published under its own number.
    ports:
      - "6379:6379"
      - "26379:26379"
      - "9000-9003:9000-9003"
      - "9443:9443"
      - "9162:9162/udp"
    volumes: ["${NETQ_DATA:-/var/lib/netq-server}:/data"]
    tmpfs: ["/run:mode=755"]
    # NET_ADMIN is optional. It lets the server rate-limit its clients, in the container's own network.
    cap_drop: [ALL]
    cap_add: [AUDIT_WRITE, CHOWN, DAC_OVERRIDE, FOWNER, KILL, NET_ADMIN, SETGID, SETUID]
    security_opt: ["no-new-privileges:true"]
    logging: { driver: json-file, options: { max-size: 20m, max-file: "5" } }
