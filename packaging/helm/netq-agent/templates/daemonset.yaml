{{- if not (and (kindIs "slice" .Values.servers) (has (len .Values.servers) (list 1 3))) }}
{{- fail "set servers to a list of one or three addresses: --set 'servers={10.0.0.5}'" }}
{{- end }}
{{- if and .Values.tokenSecret (not .Values.fingerprints) }}
{{- fail "tokenSecret requires fingerprints, so that only your servers get the token. Set it to the Fingerprint of each server, from `netq config ts show server <ip>`" }}
{{- end }}
{{- with .Values.fingerprints }}
{{- if not (and (kindIs "slice" .) (eq (len .) (len $.Values.servers))) }}
{{- fail "set fingerprints to a list with one for each of the servers, in their order" }}
{{- end }}
{{- range . }}
{{- if not (regexMatch "^(?i)[0-9A-F]{2}(:[0-9A-F]{2}){31}$" (toString .)) }}
{{- fail (printf "fingerprints: %v is not a SHA-256 fingerprint from `netq config ts show server <ip>`" .) }}
{{- end }}
{{- end }}
{{- end }}
{{- $securityContext := include "netq.agentSecurityContext" . | fromYaml }}
{{- $securityContext = mergeOverwrite $securityContext (.Values.securityContext | default dict) }}
{{- $labels := dict "app.kubernetes.io/name" .Chart.Name "app.kubernetes.io/instance" .Release.Name }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name | quote }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {{ toJson $labels }}
  template:
    metadata:
      labels: {{ toJson $labels }}
      annotations: {kubectl.kubernetes.io/default-container: agent}
    spec:
      hostNetwork: true
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      securityContext: {{ toJson (.Values.podSecurityContext | default dict) }}
      {{- if .Values.hostDaemons }}
      # Without the links, the agent's first report would say that the daemons are gone.
      initContainers:
        - {{ include "netq.socketLinker" (dict "root" . "name" "first-links" "mode" "once") | fromYaml | toJson }}
      {{- end }}
      containers:
        - name: agent
          image: {{ required "set image to the agent image in your registry" .Values.image | quote }}
          env:
            - name: NETQ_SERVERS
              value: {{ join " " .Values.servers | quote }}
            {{- with .Values.tokenSecret }}
            - name: NETQ_ENROLLMENT_TOKEN
              valueFrom:
                secretKeyRef: {name: {{ quote . }}, key: token}
            {{- end }}
            {{- with .Values.fingerprints }}
            - name: NETQ_FINGERPRINTS
              value: {{ join " " . | quote }}
            {{- end }}
          securityContext: {{ toJson $securityContext }}
          readinessProbe:
            exec: {command: [netq-health]}
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: state, mountPath: /data}
            {{- if .Values.hostDaemons }}
            - {name: sockets, mountPath: /host/run, readOnly: true}
        - {{ include "netq.socketLinker" (dict "root" . "name" "links" "mode" "follow") | fromYaml | toJson }}
            {{- end }}
      volumes:
        - name: state
          hostPath: {path: {{ quote .Values.stateDirectory }}, type: DirectoryOrCreate}
        {{- if .Values.hostDaemons }}
        - name: host-run
          hostPath: {path: /run, type: Directory}
        - name: sockets
          hostPath: {path: /run/netq-sockets, type: DirectoryOrCreate}
        {{- end }}
