{{/*
The default security contexts are here and not in values.yaml, which `helm upgrade --reuse-values` ignores.
*/}}
{{- define "netq.agentSecurityContext" -}}
allowPrivilegeEscalation: false
seccompProfile: {type: RuntimeDefault}
capabilities:
  drop: [ALL]
  add:
    # To list firewall rules, and to send probes.
    - NET_ADMIN
    - NET_RAW
    # To connect to sockets that belong to the daemons' users.
    - DAC_OVERRIDE
    # To prepare the files of netqd, and to start and stop it as its own user.
    - CHOWN
    - FOWNER
    - SETUID
    - SETGID
    - KILL
{{- end }}

{{/*
Takes `root`, the container's `name`, and the `mode` of netq-link-sockets.

`kubectl exec` gets the container's user, netq-links, which has no capability and cannot enter the directory
above the mount. The image's sudo rule makes only the script root.
*/}}
{{- define "netq.socketLinker" -}}
name: {{ .name }}
image: {{ quote .root.Values.image }}
command: [sudo, --non-interactive, /usr/local/bin/netq-link-sockets, {{ .mode }}]
securityContext:
  runAsUser: 60903
  runAsGroup: 65534
  allowPrivilegeEscalation: true
  seccompProfile: {type: RuntimeDefault}
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
    add:
      # For sudo.
      - SETUID
      - SETGID
      # To enter the daemons' directories, and to link sockets of other users.
      - DAC_OVERRIDE
      - FOWNER
resources:
  requests: {cpu: 5m, memory: 8Mi}
  limits: {memory: 64Mi}
volumeMounts:
  # Without propagation, the container would keep the mounts of deleted pods alive.
  - {name: host-run, mountPath: /var/lib/netq-links/run, mountPropagation: HostToContainer}
{{- end }}
