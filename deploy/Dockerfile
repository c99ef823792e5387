# In a checkout, run dist/build-image. In an unpacked tarball:  docker build -f deploy/Dockerfile -t localhost/ashlar:0.8.0 .
FROM docker.io/library/eclipse-temurin:25-jre
# The CSI driver formats volumes and loads the NBD driver. The Helm chart's scripts use curl and jq.
RUN apt-get update && apt-get install -y --no-install-recommends e2fsprogs xfsprogs kmod curl jq && rm -r /var/lib/apt/lists
RUN groupadd --gid 7420 ashlar \
 && useradd --uid 7420 --gid 7420 --home-dir /data ashlar \
 && install -d -o ashlar -g ashlar /data
COPY bin /opt/ashlar/bin
COPY lib /opt/ashlar/lib
COPY LICENSE /opt/ashlar/
COPY THIRD-PARTY-NOTICES /opt/ashlar/
ENV PATH=/opt/ashlar/bin:$PATH
USER 7420:7420
WORKDIR /data
EXPOSE 7420 7425 7429 7430 7439 10809
ENTRYPOINT ["ashlar"]
CMD ["help"]
