# /etc/swarm/swarmd.yaml: the options of swarmd. Commented lines show defaults or examples.
# "systemctl reload swarmd" applies the options marked (reload). The others require "systemctl
# restart swarmd", which leaves containers running.

# what must survive a reboot
#state-dir: /var/lib/swarm

# sockets and what may be lost at a reboot
#run-dir: /run/swarm

# where the API is served: unix:///path, tcp://host:port, or fd:// for the sockets that systemd
# passes (default: these if there are any, or else swarmd.sock in --run-dir)
#host: [unix:///run/swarm/swarmd.sock, "tcp://127.0.0.1:2375"]

# who may use the API beside root; that makes them root (default: swarm, if there is such a group)
#group: swarm

# clients of tcp hosts must have a certificate of this CA
#tlscacert: /etc/swarm/ca.pem

# certificate of tcp hosts
#tlscert: /etc/swarm/cert.pem

# its key
#tlskey: /etc/swarm/key.pem

# use this containerd instead of starting one
#containerd: /run/containerd/containerd.sock

# host[:port] or CIDR: a registry reached without verified TLS, or without TLS (reload)
#insecure-registry: ["registry.example:5000", 10.1.0.0/16]

# engine label of this node (reload)
#label: {rack: a12, disk: ssd}

# what services can reserve here: gpu=GPU-1 names one, disk=3 is an amount (reload)
#node-generic-resource: {gpu: [GPU-1, GPU-2], disk: 3}

# where containers have their control groups
#cgroup-parent: /swarm

# what chooses a task for a connection to a service; ipvs takes a kernel with the module ip_vs
#balancer: nftables

# port of gossip
#gossip-port: 7946

# whether managers may use the engine of this node, and, on a manager, whether the engines of all
# nodes are served as one: on cluster.sock in --run-dir, and 1000 ports above each tcp host with
# TLS
#cluster-api: true

# whether this node takes images from the other nodes and gives them its own; without it, all come
# from registries
#image-exchange: true

# serve /metrics, and nothing else, on a tcp port too
#metrics-addr: 127.0.0.1:9323

# what is logged: trace, debug, info, warn, error (reload)
#log-level: info
