# Turns on TLS. Apply both patches of this directory, then delete all Ashlar pods together.
#   ashlar security issue ca --role master --name master --host '*.master' --out master
#   kubectl create secret generic ashlar-master --from-file=master
#   kubectl patch statefulset master --patch-file master.yaml
# The pods share one identity. To renew it, update the secret; they reload it without a restart.
spec:
  template:
    spec:
      containers:
        - name: master
          env:
            - {name: ASHLAR_CREDENTIALS, value: /etc/ashlar/credentials}
          readinessProbe: {httpGet: {scheme: HTTPS}}
          livenessProbe: {httpGet: {scheme: HTTPS}}
          volumeMounts:
            - {name: credentials, mountPath: /etc/ashlar/credentials, readOnly: true}
      volumes:
        - name: credentials
          secret: {secretName: ashlar-master, defaultMode: 288}  # 0440
