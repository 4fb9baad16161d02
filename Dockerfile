# Builds an image from source: docker build -t rqlite .
# docs/operations/install.md describes its arguments and variables.
FROM debian:13-slim AS build
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
COPY . /src
RUN /src/packaging/image/from-source /out

FROM debian:13-slim
COPY --from=build /out /
RUN /usr/share/rqlite/prepare-system
# Numbers, because Kubernetes cannot check a name against runAsNonRoot.
USER 1000:1000
VOLUME /rqlite/file
EXPOSE 4001 4002
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["run"]
