export const CANARY = 'steps=5/20,interval=30s,manual,header=X-Preview';
export const AUTOSCALE = 'min=0,max=5,cpu=50,rps=9,concurrency=4,idle=1m,down-delay=2m';

/** The flags of both `service create` and `service update`. */
const COMMON = `
  --endpoint-mode dnsrr --entrypoint sh --hostname h --init --limit-cpu 1 --limit-memory 1g
  --memory-swap 1g --memory-swappiness 10
  --limit-pids 9 --log-driver json-file --log-opt tag=v --oom-score-adj 1 --read-only --replicas 2
  --replicas-max-per-node 1 --reserve-cpu 1 --reserve-memory 1g --restart-condition any
  --restart-delay 1s --restart-max-attempts 2 --restart-window 3s --stop-grace-period 1s
  --stop-signal SIGINT --tty --user u --workdir /d --cap-add NET_ADMIN --cap-drop CHOWN
  --health-cmd true --health-interval 1s --health-retries 5 --health-start-interval 4s
  --health-start-period 3s --health-timeout 2s
  --canary ${CANARY} --autoscale ${AUTOSCALE}
  --update-delay 1s --update-failure-action continue --update-max-failure-ratio 0.5
  --update-monitor 2s --update-order start-first --update-parallelism 2
  --rollback-delay 1s --rollback-failure-action continue --rollback-max-failure-ratio 0.5
  --rollback-monitor 2s --rollback-order start-first --rollback-parallelism 2`;

export const ROUTES = [
  'a.test/api:80,cert=s,protocol=h2c,strip-prefix,timeout=1s,idle-timeout=2s,max-body=1m,sticky',
  'host=b.test,redirect=a.test,allow=10.0.0.0/8,basic-auth=s,hsts',
  'c.test/api:443,protocol=https,strip-prefix,rewrite-redirects,check=/api/up',
];

/** List flags: `service update` spells them `--NAME-add`. */
const LISTS = `
  --config source=c,uid=1,gid=2 --secret source=s,uid=1,gid=2 --constraint node.role==worker
  --container-label k=v --dns 10.0.0.2 --dns-option ndots:2 --dns-search example --env A=1
  --device /dev/zero --generic-resource gpu=1
  --security-opt no-new-privileges --security-opt seccomp=unconfined --security-opt apparmor=unconfined
  --security-opt label=disable --security-opt label=user:u --security-opt label=role:r
  --security-opt label=type:t --security-opt label=level:s0
  --group g --host db:10.0.0.1 --label k=v --sysctl k=v --ulimit nofile=1:2
  --network name=net,alias=a,driver-opt=k=v --placement-pref spread=node.labels.a
  --mount type=bind,source=/a,target=/a,readonly,consistency=cached,bind-propagation=shared,bind-create-src
  --mount type=bind,source=/d,target=/d,bind-recursive=disabled,bind-recursive=writable,bind-recursive=readonly
  --mount target=/b,volume-nocopy,volume-subpath=s,volume-label=k=v,volume-driver=local,volume-opt=k=v
  --mount type=tmpfs,target=/c,tmpfs-size=1k,tmpfs-mode=700,tmpfs-opt=exec
  --route ${ROUTES.join(' --route ')}
  --publish name=p,target=53,published=53,protocol=udp,mode=host,ip=10.0.0.5
  --publish target=80,prefer=local,allow=10.0.0.0/8,proxy-protocol=v2`;

export const CREATE_LINES = [
  `${COMMON} ${LISTS} --name web nginx arg`,
  '--autoscale max=2 nginx',
  '--mode global nginx',
  '--mode global-job nginx',
  '--mode replicated-job nginx',
];

export const UPDATE_LINE = `${COMMON} ${LISTS.replace(/--[a-z-]+/g, '$&-add')} --args arg --force --image nginx web`;
export const UPDATE_JOB_LINE = '--replicas 3 --max-concurrent 2 web';
