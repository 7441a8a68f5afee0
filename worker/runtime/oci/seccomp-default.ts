import type {
  SeccompProfile,
  SeccompRule,
} from '../../../common/docker/containers/seccomp-profile.ts';

/**
 * What a container may call unless told otherwise: the calls that Docker's default profile allows
 * (moby/profiles 0.3.0), no more and no fewer. A call that is not here is refused, those of future
 * kernels among them. `npm run check -- defaults` compares the result with an engine of Docker.
 */
export function defaultSeccompProfile(): SeccompProfile {
  return {
    defaultAction: 'SCMP_ACT_ERRNO',
    defaultErrnoRet: 1, // EPERM
    archMap: architectures(),
    syscalls: [...unconditionalRules(), ...forArchitectures(), ...forCapabilities(), ...cloning()],
  };
}

/** A 64-bit kernel takes the calls of its 32-bit relatives too, and each has its own numbers. */
function architectures(): NonNullable<SeccompProfile['archMap']> {
  const families: Readonly<Record<string, readonly string[]>> = {
    X86_64: ['X86', 'X32'],
    AARCH64: ['ARM'],
    RISCV64: [],
    LOONGARCH64: [],
    S390X: ['S390'],
    MIPS64: ['MIPS', 'MIPS64N32'],
    MIPS64N32: ['MIPS', 'MIPS64'],
    MIPSEL64: ['MIPSEL', 'MIPSEL64N32'],
    MIPSEL64N32: ['MIPSEL', 'MIPSEL64'],
  };
  return Object.entries(families).map(([name, relatives]) => ({
    architecture: `SCMP_ARCH_${name}`,
    subArchitectures: relatives.map((relative) => `SCMP_ARCH_${relative}`),
  }));
}

function unconditionalRules(): SeccompRule[] {
  const personalities = [0, 0x8, 0x20000, 0x20008, 0xffffffff]; // Linux, its variants, and "which?"
  return [
    ...Object.values(HARMLESS).map((names) => allow(names)),
    // Before 4.8, a tracer could get around this filter.
    allow('process_vm_readv process_vm_writev ptrace', { includes: { minKernel: '4.8' } }),
    ...SOCKET_FAMILIES.map((family) => allowWith('socket', family)),
    ...personalities.map((value) => allowWith('personality', value)),
  ];
}

/** Calls that only some processors have. */
function forArchitectures(): SeccompRule[] {
  const on = (arches: string[], names: string) => allow(names, { includes: { arches } });
  return [
    on(['amd64', 'x32'], 'arch_prctl'),
    on(['amd64', 'x32', 'x86'], 'modify_ldt'),
    on(
      ['arm', 'arm64'],
      'arm_fadvise64_64 arm_sync_file_range breakpoint cacheflush set_tls sync_file_range2',
    ),
    on(['ppc64le'], 'swapcontext sync_file_range2'),
    on(['riscv64'], 'riscv_flush_icache'),
    on(['s390', 's390x'], 's390_pci_mmio_read s390_pci_mmio_write s390_runtime_instr'),
  ];
}

/** Calls that make sense only to who has the capability that the kernel asks for. */
function forCapabilities(): SeccompRule[] {
  return Object.entries(BY_CAPABILITY).map(([capability, names]) =>
    allow(names, { includes: { caps: [`CAP_${capability}`] } }),
  );
}

/** Without CAP_SYS_ADMIN, a new process or thread may not come with new namespaces. */
function cloning(): SeccompRule[] {
  const namespaces = 0x7e020000; // All CLONE_NEW… flags.
  const reversed = ['s390', 's390x']; // There, the flags are the second argument.
  const caps = ['CAP_SYS_ADMIN'];
  const none = (index: number) => [
    { index, value: namespaces, valueTwo: 0, op: 'SCMP_CMP_MASKED_EQ' },
  ];
  return [
    { ...allow('clone'), args: none(0), excludes: { caps, arches: reversed } },
    { ...allow('clone'), args: none(1), includes: { arches: reversed }, excludes: { caps } },
    // Its flags are behind a pointer. Told that it does not exist, libraries fall back to clone.
    { names: ['clone3'], action: 'SCMP_ACT_ERRNO', errnoRet: 38, excludes: { caps } },
  ];
}

function allow(names: string, condition: Partial<SeccompRule> = {}): SeccompRule {
  return { names: names.trim().split(/\s+/), action: 'SCMP_ACT_ALLOW', ...condition };
}

/** With this first argument, and no other. */
function allowWith(name: string, value: number): SeccompRule {
  return allow(name, { args: [{ index: 0, value, op: 'SCMP_CMP_EQ' }] });
}

/**
 * Address families by number. Missing are those that kernels no longer have, AF_VSOCK, which reaches
 * other machines of the same hypervisor past every network, and AF_ALG.
 */
const SOCKET_FAMILIES = [
  0, 1, 2, 7, 8, 9, 10, 13, 14, 15, 16, 17, 18, 21, 22, 24, 26, 27, 28, 29, 30, 31, 32, 33, 35, 36,
  39, 41, 42, 43, 44, 45,
];

const HARMLESS = {
  identity: `
    capget capset getegid getegid32 geteuid geteuid32 getgid getgid32 getgroups getgroups32
    getpgid getpgrp getpid getppid getresgid getresgid32 getresuid getresuid32 getsid gettid
    getuid getuid32 setfsgid setfsgid32 setfsuid setfsuid32 setgid setgid32 setgroups
    setgroups32 setpgid setregid setregid32 setresgid setresgid32 setresuid setresuid32
    setreuid setreuid32 setsid setuid setuid32 umask`,
  time: `
    adjtimex alarm clock_adjtime clock_adjtime64 clock_getres clock_getres_time64
    clock_gettime clock_gettime64 clock_nanosleep clock_nanosleep_time64 getitimer
    gettimeofday nanosleep setitimer time timer_create timer_delete timer_getoverrun
    timer_gettime timer_gettime64 timer_settime timer_settime64 timerfd_create
    timerfd_gettime timerfd_gettime64 timerfd_settime timerfd_settime64 times`,
  signals: `
    kill pause pidfd_send_signal restart_syscall rt_sigaction rt_sigpending rt_sigprocmask
    rt_sigqueueinfo rt_sigreturn rt_sigsuspend rt_sigtimedwait rt_sigtimedwait_time64
    rt_tgsigqueueinfo sigaltstack signalfd signalfd4 sigprocmask sigreturn tgkill tkill`,
  events: `
    _newselect epoll_create epoll_create1 epoll_ctl epoll_ctl_old epoll_pwait epoll_pwait2
    epoll_wait epoll_wait_old eventfd eventfd2 fanotify_mark inotify_add_watch inotify_init
    inotify_init1 inotify_rm_watch poll ppoll ppoll_time64 pselect6 pselect6_time64 select`,
  sockets: `
    accept accept4 bind connect getpeername getsockname getsockopt listen recv recvfrom
    recvmmsg recvmmsg_time64 recvmsg send sendmmsg sendmsg sendto setsockopt shutdown
    socketcall socketpair`,
  ipc: `
    futex futex_requeue futex_time64 futex_wait futex_waitv futex_wake get_robust_list ipc
    membarrier mq_getsetattr mq_notify mq_open mq_timedreceive mq_timedreceive_time64
    mq_timedsend mq_timedsend_time64 mq_unlink msgctl msgget msgrcv msgsnd rseq semctl
    semget semop semtimedop semtimedop_time64 set_robust_list shmat shmctl shmdt shmget`,
  memory: `
    brk madvise map_shadow_stack memfd_create memfd_secret mincore mlock mlock2 mlockall
    mmap mmap2 mprotect mremap mseal msync munlock munlockall munmap pkey_alloc pkey_free
    pkey_mprotect process_mrelease remap_file_pages`,
  processes: `
    execve execveat exit exit_group fork get_thread_area getcpu getpriority getrlimit
    getrusage ioprio_get ioprio_set landlock_add_rule landlock_create_ruleset
    landlock_restrict_self pidfd_open prctl prlimit64 sched_get_priority_max
    sched_get_priority_min sched_getaffinity sched_getattr sched_getparam sched_getscheduler
    sched_rr_get_interval sched_rr_get_interval_time64 sched_setaffinity sched_setattr
    sched_setparam sched_setscheduler sched_yield seccomp set_thread_area set_tid_address
    setpriority setrlimit ugetrlimit uretprobe vfork wait4 waitid waitpid`,
  fileAttributes: `
    access chmod chown chown32 faccessat faccessat2 fchmod fchmodat fchmodat2 fchown
    fchown32 fchownat fgetxattr flistxattr fremovexattr fsetxattr fstat fstat64 fstatat64
    fstatfs fstatfs64 futimesat getxattr getxattrat lchown lchown32 lgetxattr listxattr
    listxattrat llistxattr lremovexattr lsetxattr lstat lstat64 newfstatat removexattr
    removexattrat setxattr setxattrat stat stat64 statfs statfs64 statmount statx utime
    utimensat utimensat_time64 utimes`,
  paths: `
    chdir close close_range creat fchdir getcwd getdents getdents64 link linkat listmount
    mkdir mkdirat mknod mknodat name_to_handle_at open openat openat2 readlink readlinkat
    rename renameat renameat2 rmdir symlink symlinkat unlink unlinkat`,
  dataAndSystem: `
    _llseek cachestat copy_file_range dup dup2 dup3 fadvise64 fadvise64_64 fallocate fcntl
    fcntl64 fdatasync flock fsync ftruncate ftruncate64 getrandom io_cancel io_destroy
    io_getevents io_pgetevents io_pgetevents_time64 io_setup io_submit ioctl lseek pipe
    pipe2 pread64 preadv preadv2 pwrite64 pwritev pwritev2 read readahead readv
    riscv_hwprobe sendfile sendfile64 splice sync sync_file_range syncfs sysinfo tee
    truncate truncate64 uname vmsplice write writev`,
};

const BY_CAPABILITY = {
  BPF: 'bpf',
  DAC_READ_SEARCH: 'open_by_handle_at',
  PERFMON: 'perf_event_open',
  SYS_ADMIN: `
    bpf clone clone3 fanotify_init fsconfig fsmount fsopen fspick lookup_dcookie lsm_get_self_attr
    lsm_list_modules lsm_set_self_attr mount mount_setattr move_mount open_tree perf_event_open
    quotactl quotactl_fd setdomainname sethostname setns syslog umount umount2 unshare`,
  SYS_BOOT: 'reboot',
  SYS_CHROOT: 'chroot',
  SYS_MODULE: 'delete_module finit_module init_module',
  SYS_NICE: 'get_mempolicy mbind set_mempolicy set_mempolicy_home_node',
  SYS_PACCT: 'acct',
  SYS_PTRACE: 'kcmp pidfd_getfd process_madvise process_vm_readv process_vm_writev ptrace',
  SYS_RAWIO: 'ioperm iopl',
  SYS_TIME: 'clock_settime clock_settime64 settimeofday stime',
  SYS_TTY_CONFIG: 'vhangup',
  SYSLOG: 'syslog',
};
