# psql comes with the base image; BusyBox adds a web server.
FROM postgres:15
COPY --from=busybox:musl /bin/busybox /usr/local/bin/busybox
COPY . /app
ENV PATH=/app/bin:$PATH
USER nobody
STOPSIGNAL SIGTERM
CMD ["serve"]
