# Turns on TLS. Apply both patches of this directory, then delete all Ashlar pods together.
#   ashlar security issue ca --role chunk-server --name chunk-server --host '*.chunk-server' --out chunk-server
#   kubectl create secret generic ashlar-chunk-server --from-file=chunk-server
#   kubectl patch statefulset chunk-server --patch-file chunk-server.yaml
# The pods share one identity. To renew it, update the secret; they reload it without a restart.
spec:
  template:
    spec:
      containers:
        - name: chunk-server
          env:
            - {name: ASHLAR_CREDENTIALS, value: /etc/ashlar/credentials}
          readinessProbe: {httpGet: {scheme: HTTPS}}
          livenessProbe: {httpGet: {scheme: HTTPS}}
          volumeMounts:
            - {name: credentials, mountPath: /etc/ashlar/credentials, readOnly: true}
      volumes:
        - name: credentials
          secret: {secretName: ashlar-chunk-server, defaultMode: 288}  # 0440
