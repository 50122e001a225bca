# The agent image, which `npm run images` builds. Push it to a registry that the nodes can reach.
image: ""
imagePullSecrets: []
# The address of one telemetry server, or those of all three.
servers: []
# The name of a Secret whose key `token` has an enrollment token.
tokenSecret: ""
# Lets the agent read FRR, BIRD and lldpd. It can then reach every socket in the node's /run.
hostDaemons: true
# Keeps the agent's identity and its spool when the pod is replaced.
stateDirectory: /var/lib/netq-agent
resources:
  requests: { cpu: 50m, memory: 256Mi }
nodeSelector:
  kubernetes.io/os: linux
tolerations:
  - operator: Exists
