# Three servers and an agent on one machine, for trying netq. They come up as a formed cluster.
# See docs/operations/containers.md.

x-server: &server
  image: ${NETQ_IMAGE:-netq-server:latest}
  restart: unless-stopped
  stop_grace_period: 90s
  cap_drop: [ALL]
  cap_add: [AUDIT_WRITE, CHOWN, DAC_OVERRIDE, FOWNER, KILL, NET_ADMIN, SETGID, SETUID]
  security_opt: ["no-new-privileges:true"]
  environment: &servers
    NETQ_SERVERS: 10.77.0.5 10.77.0.6 10.77.0.7
    NETQ_TIMER_SECONDS: ${NETQ_TIMER_SECONDS:-}

services:
  ts01:
    <<: *server
    hostname: ts01
    environment: { <<: *servers, NETQ_ADDRESS: 10.77.0.5 }
    networks: { netq: { ipv4_address: 10.77.0.5 } }
    volumes: ["ts01:/data"]
    ports: ["127.0.0.1:9443:9443"]
  ts02:
    <<: *server
    hostname: ts02
    environment: { <<: *servers, NETQ_ADDRESS: 10.77.0.6 }
    networks: { netq: { ipv4_address: 10.77.0.6 } }
    volumes: ["ts02:/data"]
  ts03:
    <<: *server
    hostname: ts03
    environment: { <<: *servers, NETQ_ADDRESS: 10.77.0.7 }
    networks: { netq: { ipv4_address: 10.77.0.7 } }
    volumes: ["ts03:/data"]
  agent:
    image: ${NETQ_AGENT_IMAGE:-netq-agent:latest}
    hostname: node01
    restart: unless-stopped
    cap_add: [NET_ADMIN]
    environment: *servers
    networks: { netq: { ipv4_address: 10.77.0.20 } }
    volumes: ["agent:/data"]
    depends_on:
      ts01: { condition: service_healthy }
      ts02: { condition: service_healthy }
      ts03: { condition: service_healthy }

networks:
  netq:
    ipam: { config: [{ subnet: 10.77.0.0/24 }] }

volumes: { ts01: {}, ts02: {}, ts03: {}, agent: {} }
