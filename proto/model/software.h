/*
 * software - version gates: the first version that understands each feature.
 *
 * A version is major << 16 | minor << 8 | patch, as nodes announce it by gossip. A node writes a
 * new format only when every member reads it. The gates of 0.13 apply only to older clients.
 */
#ifndef FLY_PROTO_MODEL_SOFTWARE_H
#define FLY_PROTO_MODEL_SOFTWARE_H

enum {
    SOFTWARE_OLDEST_MEMBER = 13 << 8,    /* a node refuses to work with an older member */
    SOFTWARE_RESERVATIONS = 13 << 8,     /* VMs that reserve only a part of their size */
    SOFTWARE_GRACEFUL_STOP = 13 << 8,    /* stop timeouts and stop signals */
    SOFTWARE_HEALTH_SETTINGS = 13 << 8,  /* health check commands, headers and times */
    SOFTWARE_SLEEP = 13 << 8,            /* programs that stop while they are idle */
    SOFTWARE_BULK_CALLS = 13 << 8,       /* link connections have their own call limit */
    SOFTWARE_PRIVATE_NETWORK = 13 << 8,  /* UDP, links without a port, and over 16 links */
    SOFTWARE_VOLUME_MODES = 13 << 8,     /* read-only and shared volumes */
    SOFTWARE_MOUNTS = 13 << 8,           /* file mounts, and the volumes of Compose projects */
    SOFTWARE_CANDIDATES = 13 << 8,       /* launches that name their machines */
    SOFTWARE_PORTS = 13 << 8,            /* published ports, private apps and HTTP/2 back ends */
    SOFTWARE_QUEUE_HOMES = 13 << 8,      /* queues stay in their slice when membership changes */
    SOFTWARE_OWNED_PROGRAMS = 13 << 8,   /* only its owner or an admin destroys a program */
    SOFTWARE_FORWARDED_TOKENS = 13 << 8, /* edges forward calls that need the issuer key */
    SOFTWARE_DOMAINS = 13 << 8,          /* domains of apps, and their certificates */
    SOFTWARE_CONTAINERS = 13 << 8,       /* Workload.container */
    SOFTWARE_APPS = 13 << 8,             /* app records, which nodes reconcile */
    SOFTWARE_DATA_SAFETY = 14 << 8,      /* the trash, and the checks that protect volumes */
    SOFTWARE_PROTECTION =
        14 << 8, /* protected apps, and copies of several volumes from one moment */
    SOFTWARE_APP_HEALTH = 14 << 8,      /* the health of apps, and what edges observe */
    SOFTWARE_ACCESS_ENDS = 14 << 8,     /* revocation ends open streams; larger variables */
    SOFTWARE_ADDRESSES = 14 << 8,       /* replicas with addresses, and Container.dns */
    SOFTWARE_LOSS_BOUND = 15 << 8,      /* failover promotes only a copy that is current */
    SOFTWARE_CLOCKS = 15 << 8,          /* records that survive a wrong wall clock */
    SOFTWARE_RENEWAL = 15 << 8,         /* admissions, issuers and the CA's certificate renew */
    SOFTWARE_SNAPSHOT_RULES = 15 << 8,  /* a rollout says which snapshots it takes */
    SOFTWARE_WRITTEN_FILES = 15 << 8,   /* hosts report and keep files written outside volumes */
    SOFTWARE_OWN_DATABASES = 15 << 8,   /* an app and its added databases form one unit */
    SOFTWARE_PROJECT_CHOICES = 15 << 8, /* subdirectories, pinned machines and time zones */
    SOFTWARE_ENTRANCES = 15 << 8,       /* links keep their owner, and trashed apps their name */
    SOFTWARE_CARRIER = 15 << 8,         /* a process of its own carries packets between hosts */
    SOFTWARE_PROXY_OPTIONS = 15 << 8,   /* TLS passthrough, sticky sessions and options of routes */
    SOFTWARE_MACHINE_REMOVAL = 15 << 8, /* one command removes a machine */
    SOFTWARE_NETWORK_FAULTS = 16 << 8,  /* gossip over TCP, and reports of failed syncs */
    SOFTWARE_PRESETS = 16 << 8,         /* changes that start no app: AppPreset, `stays_stopped` */
    SOFTWARE_RELEASE_EVENTS = 16 << 8,  /* AppEvent.source, `attempted` and `what` */
    SOFTWARE_SYNC_STANDBY = 16 << 8,    /* synchronous standbys */
    SOFTWARE_CAUSES = 16 << 8,          /* AppFollow.failure_kind */
    SOFTWARE_OWNED_ALLOCATIONS = 17 << 8, /* an admin can limit destroy to an allocation's owner */
    SOFTWARE_SPREAD_KEYS = 17 << 8,       /* a retry describes a VM outside the home of its key */
    SOFTWARE_TAKEOVER_RULES = 17 << 8,    /* a standby's wait, and its fitness to run the app */
    SOFTWARE_CREATED_APPS = 17 << 8,      /* app records without a release */
    SOFTWARE_SERVING = 17 << 8,           /* /tmp on disk, Release.commit and submodules */
    SOFTWARE_STOP_ORDER = 17 << 8,        /* signals to the main process, and stopping first */
    SOFTWARE_LEFTOVERS = 17 << 8,         /* untracked files, unfinished keeps, and extra servers */
    SOFTWARE_SUCCESSOR = 18 << 8,         /* another slice takes the duties of a lost first slice */
    SOFTWARE_MEMBER_EVENTS = 18 << 8,     /* a watch reports the members */
    SOFTWARE_CLUSTER_FILE = 18 << 8,      /* the cluster's machines file */
    SOFTWARE_CONDITIONS = 18 << 8,        /* machine labels, and stored conditions of a launch */
    SOFTWARE_ANNOUNCED_STOPS = 19 << 8,   /* a peer that stops hands over, and keeps its seat */
    SOFTWARE_SECOND_FOUNDER = 19 << 8,    /* the successor may create the store */
    SOFTWARE_RETIRED_SLICES = 19 << 8,    /* another peer serves the slice of a removed peer */
    SOFTWARE_SHARING = 19 << 8,           /* whole machines, and lifetimes that can be extended */
    SOFTWARE_DEVICES = 19 << 8,           /* numbered devices of listed machines */
    SOFTWARE_TURNS = 19 << 8,             /* the line of launches that wait for room */
    SOFTWARE_CORDON_REASONS = 19 << 8,    /* a cordon has an author and a reason */
    SOFTWARE_LONG_CURSORS = 19 << 8,      /* flyrpc reads cursors of more than 64 slices */
    SOFTWARE_FOUND_PORT = 19 << 8,        /* a health path at the port that the keeper finds */
};

/* Names in released headers. Every member has these features, so they gate nothing. */
enum {
    SOFTWARE_RUNS = 2 << 8,
    SOFTWARE_FOLDERS = 3 << 8,
    SOFTWARE_ENV = 4 << 8,
    SOFTWARE_DISKS = 4 << 8,
    SOFTWARE_ARCH = 4 << 8,
    SOFTWARE_IMAGES = 5 << 8,
    SOFTWARE_TTL = 6 << 8,
    SOFTWARE_PACKING = 6 << 8,
    SOFTWARE_MEMORY = 6 << 8,
    SOFTWARE_LIST_FILTERS = 6 << 8,
    SOFTWARE_HOST_FACTS = 6 << 8,
    SOFTWARE_TOGETHER = 7 << 8,
    SOFTWARE_LABELS = 7 << 8,
    SOFTWARE_RELEASES = 8 << 8,
    SOFTWARE_REMOTE_ADMIN = 8 << 8,
    SOFTWARE_NOTES = 8 << 8,
    SOFTWARE_INVITES = 9 << 8,
    SOFTWARE_SEATS = 9 << 8,
    SOFTWARE_TRACE = 9 << 8,
    SOFTWARE_WORK = 9 << 8,
    SOFTWARE_SERIES = 10 << 8,
    SOFTWARE_SETTINGS = 11 << 8,
    SOFTWARE_TRACE_VMS = 11 << 8,
    SOFTWARE_CRON = 11 << 8,
    SOFTWARE_FAILOVER = 12 << 8,
};

#endif
