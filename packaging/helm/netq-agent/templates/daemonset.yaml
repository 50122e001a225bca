{{- if not (and (kindIs "slice" .Values.servers) (has (len .Values.servers) (list 1 3))) }}
{{- fail "set servers to a list of one or three addresses: --set 'servers={10.0.0.5}'" }}
{{- end }}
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
    spec:
      hostNetwork: true
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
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
          securityContext:
            capabilities:
              add: [NET_ADMIN, NET_RAW]
          readinessProbe:
            exec: {command: [netq-health]}
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: state, mountPath: /data}
            {{- if .Values.hostDaemons }}
            - {name: host-run, mountPath: /host/run, readOnly: true, mountPropagation: HostToContainer}
            {{- end }}
      volumes:
        - name: state
          hostPath: {path: {{ quote .Values.stateDirectory }}, type: DirectoryOrCreate}
        {{- if .Values.hostDaemons }}
        - name: host-run
          hostPath: {path: /run, type: Directory}
        {{- end }}
