# The agent image, which `npm run images` builds. Push it to a registry that the nodes can reach.
image: ""
imagePullSecrets: []
# The address of one telemetry server, or those of all three.
servers: []
# The `Fingerprint` of each server, in the same order, from `netq config ts show server <ip>`. `tokenSecret`
# requires them, so that no other machine gets the token.
fingerprints: []
# The name of a Secret whose key `token` has an enrollment token.
tokenSecret: ""
# Lets the agent read FRR, BIRD, Calico and lldpd. A second container links only their sockets for it.
hostDaemons: true
# Keeps the agent's identity and its spool when the pod is replaced.
stateDirectory: /var/lib/netq-agent
# For all containers. Nodes with SELinux need {seLinuxOptions: {type: spc_t}}.
podSecurityContext: {}
# For the agent's container. It is merged over the defaults in templates/_helpers.tpl, and a list replaces theirs.
securityContext: {}
resources:
  requests: { cpu: 50m, memory: 256Mi }
nodeSelector:
  kubernetes.io/os: linux
tolerations:
  - operator: Exists
