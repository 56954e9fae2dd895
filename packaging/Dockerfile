# The context is the directory of the program, as the build or the archive for Linux has it:
#
#   docker build -t varve -f packaging/Dockerfile packaging/target/quick/varve-VERSION
#
# Another base image needs bash and the GNU C library. Backups and restores need a writable /tmp, or TMPDIR.
ARG BASE=debian:12-slim
FROM ${BASE}
# The manual comes with it, in /opt/varve/docs.
COPY . /opt/varve
ENV PATH=/opt/varve/bin:$PATH
# The cache makes starts faster, and fits only the place where it was made.
RUN /opt/varve/bin/varve --record-cache
# OpenShift runs an image with an arbitrary user id in group 0.
RUN install -d -o 10001 -g 0 -m 775 /data
USER 10001:10001
WORKDIR /data
VOLUME /data
EXPOSE 8080
# This needs no curl, and no JVM. A node that waits for others counts as healthy, so that nobody kills it.
HEALTHCHECK CMD ["bash", "-c", ": </dev/tcp/127.0.0.1/8080"]
ENTRYPOINT ["/opt/varve/bin/varve"]
CMD ["server", "--data", "/data"]
