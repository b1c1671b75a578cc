# make image IMG=registry.example.com/safekeeper-operator:0.4.0
# The first stage runs on the builder's own CPU, and the second runs no command, so no platform needs emulation.
FROM --platform=$BUILDPLATFORM docker.io/library/node:26-bookworm-slim AS build
WORKDIR /src
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY tsconfig.json LICENSE ./
COPY scripts ./scripts
COPY src ./src
COPY demo ./demo
RUN npm run build
ARG TARGETARCH
RUN npm ci --ignore-scripts --omit=dev --cpu="$(echo "$TARGETARCH" | sed s/amd64/x64/)"
# The bundle contains everything except packages with machine code. dist/ also has the SBOM and the third-party notices.
RUN mkdir -p /app/node_modules
RUN cp -RL dist package.json LICENSE /app/
RUN cp -RL node_modules/koffi node_modules/@koromix node_modules/@node-rs /app/node_modules/
RUN mkdir /app/bin && for name in safekeeper-operator kubectl-safekeepers; do ln -s ../dist/$name.js /app/bin/$name; done

# Without the option Buildah 1.28 keeps the first stage's base, and only labels it as the other platform's.
FROM --platform=$TARGETPLATFORM docker.io/library/node:26-bookworm-slim
LABEL org.opencontainers.image.title="safekeeper-operator" \
      org.opencontainers.image.description="Restores Neon safekeeper timelines after a lost disk" \
      org.opencontainers.image.licenses="Apache-2.0"
COPY --from=build /app /app
WORKDIR /app
ENV NODE_ENV=production PATH=/app/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# The user nobody: the program needs no account, no home directory and no writable files.
USER 65532:65532
EXPOSE 8080
ENTRYPOINT ["node", "/app/dist/safekeeper-operator.js"]
CMD ["operator", "--health-listen", ":8080"]
