# Three nodes of PhantomDB, and a nightly backup: see docs/operating/containers.md. Before it:
#
#   phantom cert authority
#   for i in 1 2 3; do phantom cert node $i phantomdb-$((i-1)).phantomdb phantomdb-sql localhost; done
#   phantom user phantom < password.txt > users    # the first superuser, who creates the roles and databases
#   kubectl create secret generic phantomdb --from-file=users --from-file=certs/ca.crt \
#     $(for i in 1 2 3; do echo --from-file=node$i.crt=certs/node$i/node.crt --from-file=node$i.key=certs/node$i/node.key; done)
#   kubectl create secret generic phantomdb-backup --from-literal=password="$(head -n 1 password.txt)"
#   kubectl create configmap phantomdb-new --from-literal=new=true
#
# Pods start at the same time: a stopped cluster is ready only when most of its nodes run. The first
# one makes the database because of the last line, and the others join it. When all are ready:
#
#   kubectl delete configmap phantomdb-new
#
# From then on a pod whose disk is lost makes no second database beside that of the others.
#
# A change of the StatefulSet, such as a new image, restarts no pod. Evict one after the other:
#
#   for pod in phantomdb-2 phantomdb-1 phantomdb-0; do
#     until printf '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "%s"}}' $pod |
#       kubectl create --raw /api/v1/namespaces/${NAMESPACE:-default}/pods/$pod/eviction -f -; do sleep 5; done
#   done
#
# The disruption budget refuses an eviction while another pod is not ready, and a pod is ready when its
# replicas have caught up. kubectl delete pod does not ask the budget.
#
# A cluster below storage format 6 migrates only if all its pods restart together:
#
#   kubectl delete pod phantomdb-0 phantomdb-1 phantomdb-2
apiVersion: v1
kind: Service
metadata:
  name: phantomdb
spec:
  clusterIP: None
  # Nodes find each other before clients may come.
  publishNotReadyAddresses: true
  selector:
    app: phantomdb
  ports:
    - name: nodes
      port: 7400
---
apiVersion: v1
kind: Service
metadata:
  name: phantomdb-sql
spec:
  selector:
    app: phantomdb
  ports:
    - name: sql
      port: 5432
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: phantomdb
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app: phantomdb
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: phantomdb
spec:
  serviceName: phantomdb
  replicas: 3
  podManagementPolicy: Parallel
  # With Parallel, RollingUpdate would delete a pod while another one is down, and lose the quorum.
  # OrderedReady cannot start a stopped cluster: its first pod is not ready without a second one.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels:
      app: phantomdb
  template:
    metadata:
      labels:
        app: phantomdb
      # The Prometheus Operator needs podmonitor.yaml instead.
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "7480"
    spec:
      # Longer than --drain, in which others take over what the node leads.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        fsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          # DoNotSchedule enforces it, but starts no pod on machines without a zone.
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app: phantomdb
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app: phantomdb
      containers:
        - name: phantomdb
          image: ghcr.io/phantomdb/phantomdb:0.7.0
          # An image of that name that was built from a clone is used too.
          imagePullPolicy: IfNotPresent
          args:
            - serve
            - --data=/data/node
            - --listen=0.0.0.0:7400
            - --advertise=$(NAME).phantomdb:7400
            - --join=phantomdb-0.phantomdb:7400,phantomdb-1.phantomdb:7400,phantomdb-2.phantomdb:7400
            - --certs=/secret/$(NAME)
            - --users=/secret/users
            - --hardened
            - --sql=0.0.0.0:5432
            - --http=0.0.0.0:7480
            - --http-open
          env:
            - name: NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # Kubernetes copies this label from the machine from 1.35 on. An empty variable has no effect.
            - name: PHANTOMDB_LOCALITY
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['topology.kubernetes.io/zone']
            - name: PHANTOMDB_NEW
              valueFrom:
                configMapKeyRef:
                  name: phantomdb-new
                  key: new
                  optional: true
          ports:
            - {name: nodes, containerPort: 7400}
            - {name: sql, containerPort: 5432}
            - {name: http, containerPort: 7480}
          livenessProbe:
            httpGet:
              path: /healthz
              port: 7480
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: 7480
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests:
              cpu: "1"
              memory: 4Gi
            limits:
              memory: 4Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
            - name: secret
              mountPath: /secret
              readOnly: true
      volumes:
        - name: secret
          secret:
            secretName: phantomdb
            defaultMode: 0440
            items:
              - {key: users, path: users}
              - {key: ca.crt, path: phantomdb-0/ca.crt}
              - {key: node1.crt, path: phantomdb-0/node.crt}
              - {key: node1.key, path: phantomdb-0/node.key}
              - {key: ca.crt, path: phantomdb-1/ca.crt}
              - {key: node2.crt, path: phantomdb-1/node.crt}
              - {key: node2.key, path: phantomdb-1/node.key}
              - {key: ca.crt, path: phantomdb-2/ca.crt}
              - {key: node3.crt, path: phantomdb-2/node.crt}
              - {key: node3.key, path: phantomdb-2/node.key}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 20Gi
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: phantomdb-backups
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 40Gi
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: phantomdb-backup
spec:
  schedule: 0 3 * * *
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A job that hangs would keep all later ones from starting.
      activeDeadlineSeconds: 72000
      template:
        metadata:
          labels:
            # Not the label of the nodes, by which the services and the disruption budget select.
            app: phantomdb-backup
        spec:
          # The command resumes an interrupted backup.
          restartPolicy: OnFailure
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            fsGroup: 65532
            seccompProfile:
              type: RuntimeDefault
          containers:
            - name: backup
              image: ghcr.io/phantomdb/phantomdb:0.7.0
              imagePullPolicy: IfNotPresent
              args: [backup, "phantomdb-sql:5432", /backups/phantomdb, --keep=14]
              env:
                - {name: PGUSER, value: phantom}
                - {name: PGSSLMODE, value: verify-full}
                - {name: PGSSLROOTCERT, value: /secret/ca.crt}
                - name: PGPASSWORD
                  valueFrom:
                    secretKeyRef: {name: phantomdb-backup, key: password}
              resources:
                requests: {cpu: 250m, memory: 256Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities:
                  drop: [ALL]
              volumeMounts:
                - {name: backups, mountPath: /backups}
                - {name: secret, mountPath: /secret, readOnly: true}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: phantomdb-backups}
            - name: secret
              secret:
                secretName: phantomdb
                items:
                  - {key: ca.crt, path: ca.crt}
