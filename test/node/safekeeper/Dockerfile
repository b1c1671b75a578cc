# Stands in for Neon's image: the operator's agent, called as safekeepers are.
FROM agent
COPY --chmod=755 safekeeper storage_broker /usr/local/bin/
