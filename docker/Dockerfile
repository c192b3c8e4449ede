# The recoverkv program as an image. Build it from the project's root:
#   docker build -f docker/Dockerfile -t recoverkv .
# podman keeps the health check only with --format docker.
ARG SDK_IMAGE=mcr.microsoft.com/dotnet/sdk:10.0
# Any Debian or Ubuntu image with OpenSSL, CA certificates, and a glibc as new as that of SDK_IMAGE.
ARG RUNTIME_IMAGE=mcr.microsoft.com/dotnet/runtime-deps:10.0
# An image that has the published program in /app, if it should not be built here.
ARG PROGRAM_IMAGE=build

FROM $SDK_IMAGE AS build
RUN apt-get update && apt-get install -y --no-install-recommends gcc libc6-dev
WORKDIR /src
# Project files first: packages are restored again only when these change.
COPY global.json Directory.Build.props Directory.Packages.props .editorconfig ./
COPY RecoverKV.Client/RecoverKV.Client.csproj RecoverKV.Client/
COPY RecoverKV.Client.Akka/RecoverKV.Client.Akka.csproj RecoverKV.Client.Akka/
COPY RecoverKV.Actors/RecoverKV.Actors.csproj RecoverKV.Actors/
COPY RecoverKV.Server/RecoverKV.Server.csproj RecoverKV.Server/
COPY RecoverKV.Host/RecoverKV.Host.csproj RecoverKV.Host/
COPY RecoverKV.Host/Native/Native.props RecoverKV.Host/Native/
COPY packaging packaging
RUN dotnet restore RecoverKV.Host --use-current-runtime -p:Native=true
COPY LICENSE ./
COPY hocon hocon
COPY RecoverKV.Client RecoverKV.Client
COPY RecoverKV.Client.Akka RecoverKV.Client.Akka
COPY RecoverKV.Actors RecoverKV.Actors
COPY RecoverKV.Server RecoverKV.Server
COPY RecoverKV.Host RecoverKV.Host
# The commit that `recoverkv --version` prints: --build-arg COMMIT=$(git rev-parse HEAD)
ARG COMMIT=""
RUN packaging/publish.sh /app "" -p:SourceRevisionId="$COMMIT" && rm /app/recoverkv.dbg

FROM $PROGRAM_IMAGE AS program

FROM $RUNTIME_IMAGE
ENV APP_UID=1654
# For the health check, and to read /status with `docker exec`.
RUN command -v curl \
  || { apt-get update && apt-get install -y --no-install-recommends curl && rm -rf /var/lib/apt/lists/*; }
COPY --from=program /app /app
COPY docker/healthcheck.sh /app/
COPY docker/node.conf /etc/recoverkv/node.conf
# A new volume takes its owner from this directory.
RUN mkdir /data && chown "$APP_UID" /data
ENV PATH="/app:$PATH"
VOLUME /data
EXPOSE 4051
# For clients of the original RecoverKV, if recoverkv.grpc.enabled is on.
EXPOSE 50050
# Probes and metrics, if recoverkv.http.host is 0.0.0.0.
EXPOSE 14061
USER $APP_UID
HEALTHCHECK --interval=10s --timeout=8s --start-period=30s --retries=3 CMD ["sh", "/app/healthcheck.sh"]
ENTRYPOINT ["recoverkv"]
CMD ["node", "--config", "/etc/recoverkv/node.conf"]
