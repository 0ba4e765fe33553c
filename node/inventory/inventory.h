/*
 * inventory - the regions and machines that a person wrote down in CSV files.
 *
 * The header row decides the form: our own (data/README.md) or the ancestor's, fly-light, whose two
 * files load unchanged. All or nothing: a bad row adds nothing (warnings stay) and names file,
 * line, column and reason. Credentials in the ancestor's columns are neither kept nor shown, and a
 * file that has such columns never has a value of its rows quoted. Shell: reads files, uses the
 * heap; does not log (the caller logs `warnings`).
 */
#ifndef FLY_NODE_INVENTORY_H
#define FLY_NODE_INVENTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/status.h"
#include "proto/model/devices.h"
#include "proto/model/placement.h"

enum {
    INVENTORY_FILE_SIZE_MAX = 64 << 20,
    INVENTORY_MACHINES_MAX = 65536,
    INVENTORY_SPARE_MAX = 1 << 18,
    INVENTORY_REGIONS_MAX = 1024,
    INVENTORY_FIELD_SIZE_MAX = 1024,
    INVENTORY_CORES_MAX = 4096,
    INVENTORY_ROW_SIZE = 56,
    INVENTORY_WARNINGS_MAX = 64,
    INVENTORY_COLUMNS_MAX = 2048,
    INVENTORY_BAD_LINES_MAX = 20,
};

/* For a host or a row that was given no region. It claims no location. */
#define INVENTORY_DEFAULT_REGION "LAN"
/* For a new row of a file without sizes, which is enough to reserve its machine whole. */
#define INVENTORY_DEFAULT_CORES 1
#define INVENTORY_DEFAULT_MEMORY UINT64_C(1000000000)

/* So that the sum over all machines stays below 2^63. */
#define INVENTORY_MEMORY_MAX UINT64_C(100000000000000)

struct inventory_region {
    char code[16]; /* 2..8 upper-case letters and digits */
    char city[64];
    char country[64];
    char status[16]; /* operational, degraded, maintenance or offline */
    double latitude;
    double longitude;
    bool has_position;
};

enum inventory_source {
    INVENTORY_OWN,        /* this peer's options select the row */
    INVENTORY_OTHER_PEER, /* another peer's options do, or should */
    INVENTORY_CLUSTER,    /* the row is in the cluster's file */
};

/* The optional columns of a machines file (inventory_columns.h). */
enum column_id {
    COLUMN_ADDRESS,
    COLUMN_LABELS,
    COLUMN_DEVICES,
    COLUMN_CLEAN,
    COLUMN_TEAMS,
    COLUMN_STATUS,
    COLUMN_CORES_ALLOCATED,
    COLUMN_MEMORY_ALLOCATED,
    COLUMN_COUNT,
};
#define COLUMN_BIT(id) (UINT32_C(1) << (id))

/* cores and memory_bytes are what may be given to VMs: the file's totals less what it says is
 * already allocated, which is in the reserved fields. Both are at least 1. */
struct inventory_machine {
    char name[64]; /* [a-z0-9-]{1,63}, unique in the inventory */
    char region[16];
    char address[128];                    /* may be empty in our own form */
    char labels[FLY_MACHINE_LABELS_SIZE]; /* as machine_labels_parse writes them */
    char teams[FLY_TEAMS_SIZE];           /* as teams_parse writes them; empty: everybody */
    char devices[DEVICE_COUNTS_SIZE];     /* as devices_format_row writes them */
    uint32_t clean_s;                     /* how long a cleaning may take; 0: it gets none */
    uint32_t cores;
    uint32_t cores_reserved;
    uint64_t memory_bytes;
    uint64_t memory_reserved_bytes;
    bool cordoned; /* its status says that nothing new may be placed on it: brought all the same */
    bool unsized;  /* it is cordoned, and its row has no size: an existing machine keeps its own */
    uint32_t untold; /* the columns in which its file does not overrule what the machine has */
    uint32_t line;   /* of its file; 0: of none */

    /* node/inventory/assign.h sets these two. */
    uint8_t source; /* enum inventory_source */
    bool elsewhere; /* the machine obeys this row, but moves to another peer once it is empty */
};

/* Whether this peer takes a machine of a file; asked once for each, in the order of the file. */
typedef bool inventory_takes(void *taker, const char *region);

/* One owner; everything it points to is its own, but for `taker`. Start with `= {0}`. */
struct inventory {
    struct inventory_region *regions;
    size_t region_count;
    struct inventory_machine *machines;
    size_t machine_count;
    struct inventory_machine *spare; /* the first INVENTORY_SPARE_MAX rows that `takes` declined */
    size_t spare_count;
    size_t spare_room;
    char *warnings[INVENTORY_WARNINGS_MAX]; /* "file:line: text", in the order they were found */
    size_t warning_count;
    size_t warnings_lost;                 /* found after the list was full */
    char refused_row[INVENTORY_ROW_SIZE]; /* "machines.csv:7"; empty: no row made the load fail */
    inventory_takes *takes;               /* NULL: all */
    void *taker;
    bool untold;            /* nobody said which machines there are: a slice keeps what it has */
    char file[512];         /* that machines were loaded from last; cut when it is longer */
    size_t host;            /* place + 1 of the machine that the node itself runs on; 0: none */
    char node[64];          /* the node's name */
    bool node_name_is_free; /* no other slice has a machine of that name */
    char state[512]; /* its state folder, for node/inventory/inventory_known.h; "": nothing is kept
                      */

    /* The file is for the whole cluster. The reader then goes on after a bad row, to name the
     * others too. The count is one more than the maximum if the list is incomplete. */
    bool for_cluster;
    bool of_backup;          /* nobody can correct it */
    uint32_t columns;        /* the optional ones that the file has */
    uint32_t filled_columns; /* those with any cell that is not empty */
    uint32_t bad_lines[INVENTORY_BAD_LINES_MAX];
    char *bad_rows[INVENTORY_BAD_LINES_MAX]; /* "file:line: text" for each of those */
    size_t bad_line_count;
    char default_region[16]; /* for rows without a region; may be empty */
    /* The cluster's file may lack these columns. Its rows then have the defaults, which
     * node/cluster_file/defaults.h replaces for the machines that exist. */
    bool lacks_region;
    bool lacks_cores;
    bool lacks_memory;
    size_t default_count; /* rows that keep a default, because their machines are new */
};

static inline bool inventory_is_short(const struct inventory *inventory)
{
    return inventory->lacks_region || inventory->lacks_cores || inventory->lacks_memory;
}

/* Frees what it holds and makes it empty. */
void inventory_fini(struct inventory *inventory);

/* Adds the regions of a file, or with path "" those that ship with the program. A code that is
 * there already is a duplicate. FLY_NOT_FOUND, FLY_PERMISSION_DENIED or FLY_UNAVAILABLE when the
 * file cannot be read, FLY_INVALID_ARGUMENT for what is in it, FLY_RESOURCE_EXHAUSTED past a bound
 * above. O(n). */
enum fly_status inventory_load_regions(struct inventory *inventory, const char *path,
                                       struct fly_error *error);
/* Adds the machines of a file; load the regions first. A region that is not known is taken, with a
 * warning, as operational and without city or position. Errors as above. O(n). */
enum fly_status inventory_load_machines(struct inventory *inventory, const char *path,
                                        struct fly_error *error);

/* The same over bytes; `name` stands for the file in errors and warnings. */
enum fly_status inventory_parse_regions(struct inventory *inventory, const char *name,
                                        struct fly_bytes text, struct fly_error *error);
enum fly_status inventory_parse_machines(struct inventory *inventory, const char *name,
                                         struct fly_bytes text, struct fly_error *error);

/* Adds one machine. ALREADY_EXISTS: its name is taken.
 * RESOURCE_EXHAUSTED: INVENTORY_MACHINES_MAX, or memory. O(machines). */
enum fly_status inventory_add_machine(struct inventory *inventory,
                                      const struct inventory_machine *machine,
                                      struct fly_error *error);
/* One more line for `warnings`. */
__attribute__((format(printf, 2, 3))) void inventory_warn(struct inventory *inventory,
                                                          const char *format, ...);

/* Takes back all but the first `count` warnings. */
void inventory_unwarn(struct inventory *inventory, size_t count);

/* The name of a machine that was given none, of its region and address. */
void inventory_name_address(const char *region, const char *address, char out[static 64]);

/* Borrowed until the inventory changes; NULL when there is none. Any case. O(regions). */
const struct inventory_region *inventory_find_region(const struct inventory *inventory,
                                                     const char *code);

#endif
