# Idle pods for phantom validate and phantom load, each on its own machine: see docs/reference/tools/hosts.md.
#
#   kubectl apply -f agents.yaml
#   kubectl rollout status statefulset/phantom-agent
#   phantom validate --hosts pod/phantom-agent-0,pod/phantom-agent-1,pod/phantom-agent-2 --generators pod/phantom-agent-3
#   kubectl delete -f agents.yaml
#
# For more hosts, raise replicas. The command copies its binary into the pods, so the image only needs sh and the C library.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: phantom-agent
spec:
  replicas: 4
  podManagementPolicy: Parallel
  serviceName: phantom-agent
  selector:
    matchLabels: {app.kubernetes.io/name: phantom-agent}
  template:
    metadata:
      labels: {app.kubernetes.io/name: phantom-agent}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 1
      affinity:
        podAntiAffinity:
          # Pods that share a machine share its CPUs, and their scaling is only a model.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: phantom-agent}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: agent
          image: debian:stable-slim
          command: [sleep, infinity]
          env:
            - {name: PHANTOM_DIR, value: /data}
          # No limit of CPUs: a quota stops a node for tens of milliseconds at a time.
          resources:
            requests: {cpu: "2", memory: 4Gi}
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
      volumes:
        # To measure the disks of a deployment, use a volumeClaimTemplate of their class instead.
        - name: data
          emptyDir: {}
