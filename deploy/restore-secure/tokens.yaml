- op: add
  path: /spec/template/spec/volumes/-
  value:
    name: token
    secret:
      secretName: safekeeper-token
# The restore authenticates to the other safekeepers with the token.
- op: add
  path: /spec/template/spec/initContainers/0/args/-
  value: --auth-token-path=/token/token
- op: add
  path: /spec/template/spec/initContainers/0/volumeMounts/-
  value: { name: token, mountPath: /token, readOnly: true }
# A safekeeper uses the token when it copies a timeline, and the key to verify tokens of others.
- op: add
  path: /spec/template/spec/containers/0/command/-
  value: --auth-token-path=/token/token
- op: add
  path: /spec/template/spec/containers/0/command/-
  value: --http-auth-public-key-path=/token/public-key.pem
- op: add
  path: /spec/template/spec/containers/0/command/-
  value: --pg-auth-public-key-path=/token/public-key.pem
- op: add
  path: /spec/template/spec/containers/0/volumeMounts/-
  value: { name: token, mountPath: /token, readOnly: true }
