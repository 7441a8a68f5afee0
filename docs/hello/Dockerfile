FROM busybox
COPY index.html /www/
RUN date >/www/built.txt
CMD ["httpd", "-f", "-p", "8000", "-h", "/www"]
