# /etc/swarm/swarmd.yaml: the options of swarmd. Commented lines show defaults or examples.
# "systemctl reload swarmd" applies the options marked (reload). The others require "systemctl
# restart swarmd", which leaves containers running.

# directory for persistent state
#state-dir: /var/lib/swarm

# directory for sockets and runtime state that need not survive a reboot
#run-dir: /run/swarm

# API listen address: unix:///path, tcp://host:port, or fd:// for systemd socket activation
# (default: the sockets passed by systemd, otherwise swarmd.sock in --run-dir)
#host: [unix:///run/swarm/swarmd.sock, "tcp://127.0.0.1:2375"]

# group that may use the API sockets; membership is equivalent to root access (default: swarm, if
# it exists)
#group: swarm

# CA certificate used to verify client certificates on TCP listeners
#tlscacert: /etc/swarm/ca.pem

# server certificate for TCP listeners
#tlscert: /etc/swarm/cert.pem

# private key of the server certificate
#tlskey: /etc/swarm/key.pem

# while this node is a manager, serve the API to users on this TLS address, whatever swarmctl user
# config sets
#user-api-addr: 0.0.0.0:2378

# additional DNS name or IP address in that certificate; new Docker contexts connect to the first
#user-api-san: [swarm.example.com]

# while this node is a manager, serve the dashboard on this address, over TLS
#dashboard-addr: 0.0.0.0:8443

# DNS name of the dashboard, for its links and certificate (default: the node's address)
#dashboard-name: swarm.example.com

# certificate chain of the dashboard (default: issued by the swarm's CA)
#dashboard-cert: /etc/swarm/dashboard-cert.pem

# private key of that certificate
#dashboard-key: /etc/swarm/dashboard-key.pem

# socket of an existing containerd (default: start a private one)
#containerd: /run/containerd/containerd.sock

# registry, as host[:port] or CIDR, that may use unverified TLS or plain HTTP (reload)
#insecure-registry: ["registry.example:5000", 10.1.0.0/16]

# mirror to try before Docker Hub, or, as REGISTRY=URL, before another registry (reload)
#registry-mirror: ["https://mirror.example", "ghcr.io=https://mirror.example/ghcr"]

# run docker-credential-NAME for a pull from this registry whose login is missing or refused
# (reload)
#credential-helper: {europe-docker.pkg.dev: gcr}

# proxy for plain HTTP registries (default: $HTTP_PROXY) (reload)
#http-proxy: http://proxy.example:3128

# proxy for HTTPS registries and ACME (default: $HTTPS_PROXY) (reload)
#https-proxy: http://proxy.example:3128

# domain, address or CIDR to reach without the proxy (default: $NO_PROXY) (reload)
#no-proxy: [registry.example, 10.0.0.0/8]

# set an engine label on this node (reload)
#label: {rack: a12, disk: ssd}

# generic resource that services can reserve on this node: a device (gpu=vendor.com/gpu=0,
# tty=/dev/ttyUSB0), another name (seat=A1) or a count (disk=3) (reload)
#node-generic-resource: {gpu: [GPU-1, GPU-2], disk: 3}

# directory of CDI specs; a later one takes precedence (default: /etc/cdi, /var/run/cdi)
#cdi-spec-dir: [/etc/cdi, /opt/cdi]

# additional OCI runtime: a program with the command line of runc, or a containerd shim
#add-runtime: {crun: /usr/bin/crun, kata: io.containerd.kata.v2}

# OCI runtime of tasks and of new containers
#default-runtime: runc

# parent cgroup of all containers, or a systemd slice
#cgroup-parent: /swarm

# load balancer for service VIPs and published ports; ipvs requires the ip_vs kernel module
#balancer: nftables

# let the host route between its networks even if the daemon enabled IP forwarding; if false, such
# a host forwards only the traffic of containers and VMs
#ip-forward-no-drop: false

# default DNS server of containers (default: the host's)
#dns: [10.0.0.53]

# default DNS search domain of containers; "." for none (default: the host's)
#dns-search: [corp.example]

# default resolv.conf option of containers (default: the host's)
#dns-opt: ["timeout:2"]

# port for gossip between nodes, 1 to 65535
#gossip-port: 7946

# let managers use this node's engine; on a manager, also serve the cluster API on cluster.sock in
# --run-dir and on the port of each TLS listener plus 1000
#cluster-api: true

# exchange images with other nodes; if false, images are pulled from registries only
#image-exchange: true

# remove unused images and build cache that can be pulled or built again (reload)
#image-gc: true

# disk usage at which image garbage collection starts (reload)
#image-gc-high-threshold: 85

# disk usage below which image garbage collection stops (reload)
#image-gc-low-threshold: 80

# how long an image must be unused before it is collected (reload)
#image-gc-min-age: 10m

# how long unused build cache is kept (reload)
#build-cache-max-age: 168h

# also serve /metrics on this TCP address, without the rest of the API
#metrics-addr: 127.0.0.1:9323

# default log driver of new containers: fluentd, gelf, journald, json-file, local, syslog or none
# (reload)
#log-driver: json-file

# default option of that log driver (reload)
#log-opt: {max-size: 50m, max-file: 3}

# keep the log of a removed task for this long; 0 keeps none (reload)
#task-log-max-age: 168h

# disk space for the logs of all removed tasks; never over a tenth of the free space (reload)
#task-log-max-size: 1g

# disk space for the logs of one service's removed tasks (reload)
#task-log-service-size: 256m

# removed containers of one service whose logs are kept (reload)
#task-log-service-count: 1000

# log level: trace, debug, info, warn, error (reload)
#log-level: info
