{{/*
The default security contexts are here and not in values.yaml, which `helm upgrade --reuse-values` ignores.
*/}}
{{- define "netq.securityContext" -}}
allowPrivilegeEscalation: false
seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "netq.agentSecurityContext" -}}
{{ include "netq.securityContext" . }}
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

{{/* Takes `root`, the container's `name`, and the `mode` of link-sockets.sh. */}}
{{- define "netq.socketLinker" -}}
name: {{ .name }}
image: {{ quote .root.Values.image }}
command: [sh, -c, {{ .root.Files.Get "link-sockets.sh" | toJson }}, link-sockets, /host/run, netq-sockets, {{ .mode }}]
securityContext:
  {{- include "netq.securityContext" . | nindent 2 }}
  readOnlyRootFilesystem: true
  # To enter the daemons' directories, and to link sockets of other users.
  capabilities: {drop: [ALL], add: [DAC_OVERRIDE, FOWNER]}
resources:
  requests: {cpu: 5m, memory: 8Mi}
  limits: {memory: 64Mi}
volumeMounts:
  # Without propagation, the container would keep the mounts of deleted pods alive.
  - {name: host-run, mountPath: /host/run, mountPropagation: HostToContainer}
{{- end }}
