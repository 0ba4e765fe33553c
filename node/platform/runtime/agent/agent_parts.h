/*
 * agent_parts - what the files of the agent's shell share. All of it is the agent's thread's, but
 * for what `lock` guards.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_AGENT_PARTS_H
#define FLY_NODE_RUNTIME_AGENT_AGENT_PARTS_H

#include <dirent.h>
#include <limits.h>
#include <pthread.h>
#include <sys/stat.h>

#include "fly/v1/common.pb-c.h"
#include "node/platform/runtime/agent/agent.h"
#include "node/platform/runtime/agent/remote.h"
#include "node/platform/runtime/agent/retained_logs.h"
#include "node/platform/runtime/keeper/base/loop.h"
#include "node/platform/runtime/keeper/base/state.h"
#include "node/statedir/folder.h"
#include "proto/base/arena.h"
#include "proto/base/list.h"
#include "proto/model/env.h"
#include "proto/model/vmid.h"

/* --- programs.c --- */

/* Sets a->keeper, and a->config.useless unless it is given. */
enum fly_status programs_find(struct agent *a, const struct agent_config *given,
                              struct fly_error *error);
/* Whether the host has the program that a description begins with, as far as that can be told
 * without running it. UNIMPLEMENTED: it lacks the one that `error` names. */
enum fly_status programs_check(struct agent *a, struct fly_bytes description,
                               struct fly_error *error);

/* --- child_run.c: a program that runs for a moment --- */

struct child_run {
    struct loop *loop;
    struct loop_watch watch; /* its pidfd; -1: none runs */
    pid_t pid;
    void (*ended)(struct child_run *child, int status); /* as waitpid has it */
};

/* `loop`, `ended` and watch.fd are set. argv[0] is looked for in PATH; what it says on stderr goes
 * to the file `words`. False: errno. */
bool child_run(struct child_run *child, const char *const *argv, const char *words);
/* The same with the descriptor `stream` as its stdin and stdout; -1: none. */
bool child_run_stream(struct child_run *child, const char *const *argv, const char *words,
                      int stream);

/* --- vm_file.c: what keeper and agent write about a VM (pure, but for jansson's heap) --- */

enum { VARIABLES_PATH_SIZE = 64 };

/* What vm.json keeps for the next keeper of the same folder. */
struct vm_file {
    struct json_t *container; /* from grant_container, while the file is encoded; else NULL */
    size_t directories;       /* so many disposable paths, the last ones, replace volumes */
    uint32_t turn;
    uint32_t restarts; /* of earlier keepers in this turn */
    uint16_t host_port;
    bool obeys_lan_limit; /* the file is from 0.14.0 or later, and so is its keeper */
    uint32_t ids;         /* 0: there is no file */
    /* OWNER/APP, whose VMs with the same text share `ids`; "": the range is this VM's alone. */
    char ids_shared_by[2 * FLY_NAME_SIZE];
    char builds_for[FLY_SUBJECT_SIZE]; /* the user whose build cache it mounts; "": none */
    bool once;
    bool dependent; /* a service with depends_on */
    bool remove;
    uint32_t ttl_s;
    char env_file[VARIABLES_PATH_SIZE]; /* of this start; "": the program has no variables */
};

/* The text of vm.json, the caller's to free. `dir`: the state folder. */
char *vm_file_encode(const struct agent_config *config, const char *dir, const struct agent_vm *vm,
                     const Fly__V1__Workload *workload, const struct vm_file *file);
/* All zero if it is not one. */
void vm_file_decode(const char *text, struct vm_file *out);
/* A line of state.h, into what `out` has already. False: it is none. */
bool vm_state_decode(const char *text, const struct vm_file *file, const char *boot_id,
                     struct agent_folder *out);

/* --- local.c: the folders of VMs, and their keepers --- */

struct local {
    struct fly_list link;
    struct agent *agent;
    uint64_t id;
    char name[VMID_TEXT_SIZE]; /* of its folder */
    struct vm_file file;
    struct agent_folder found;
    struct child_run child;
    enum agent_action doing; /* what `child` is for: START, CLEAN, REMOVE */
    struct loop_watch ctl;   /* tells its state; -1: not connected */
    struct loop_timer again;
    bool purged; /* its app was destroyed, and nothing of it may stay */
    size_t size;
    char line[STATE_SIZE + 1]; /* the beginning of the next state */
};

/* folders.c */
struct folders {
    struct folder dir;
    struct fly_list uploads;
    uint32_t upload_count;
    uint64_t next; /* number of a fresh folder */
    struct child_run removes;
    bool removes_more; /* a directory was discarded after `removes` started */
};

/* store.c: which app each stored release belongs to, so that a deploy reads only its own */
struct store_entry {
    struct fly_workload digest;
    char app[FLY_NAME_SIZE];
};
struct store_index {
    struct store_entry *entries;
    size_t count;
    bool loaded; /* by the first question about an app */
};

/* repack.c */
enum { REPACKS_MAX = 8 }; /* directories whose index is in memory */
struct repack;

/* layers.c */
#define LAYER_FOLDERS ".folders" /* the suffix of a file beside each unpacked layer */
struct layers {
    struct folder dir;
    struct folder blobs;
    struct folder unpacked;
    struct fly_list coming;
    uint32_t coming_count;
    uint64_t next; /* number of what is removed */
    bool gone;     /* something is to be removed */
    struct child_run removes;
};

/* volume/ */
enum {
    VOLUMES_MAX = 2000, /* of a user on a host */
    VOLUMES_SNAPSHOTS_MAX = 8,
    VOLUMES_CHANGES_MAX = 4, /* at a time */
};
struct volumes {
    struct folder dir;
    struct fly_list changes;
    uint32_t change_count;
    struct fly_list transfers;
    struct fly_list upgrades;
    struct child_run cleans;
    struct volume_usage *usage; /* NULL: `dir` is not on btrfs */
    bool knows_reflinks;
    bool reflinks; /* of the file system of `dir` */
};

struct agent {
    struct remote *remote;      /* NULL: this process has root; else nothing below counts */
    uint8_t database_guard;     /* fly.v1.DatabaseGuard */
    struct agent_config config; /* its texts are the agent's own */
    struct agent_hooks hooks;
    char dir[PATH_MAX];
    char keeper[PATH_MAX];
    char boot_id[STATE_BOOT_SIZE];
    struct folder workloads;
    struct store_index index;
    struct folder vms;
    struct folders folders;
    struct repack *repacks[REPACKS_MAX]; /* the most recently used first */
    struct layers layers;
    struct volumes volumes;
    struct child_run deletes_caches;
    struct retained_logs logs;
    struct standbys *standbys; /* NULL until they are first needed */
    struct network *network;   /* likewise */
    struct renewals *renewals;
    struct pressure *pressure;
    struct agent_trash *trash; /* while the thread runs */
    struct loop loop;
    struct loop_watch wake;
    struct loop_watch links; /* keepers come there */
    struct loop_timer step;
    struct loop_timer sweep;
    struct fly_list locals;
    uint8_t env_key[ENV_KEY_SIZE];    /* what variables are sealed for … */
    uint8_t env_secret[ENV_KEY_SIZE]; /* … and opened with */
    pthread_t thread;

    pthread_mutex_t lock; /* for the rest */
    struct agent_core *core;
    struct disk_monitor *disk; /* NULL until it is first needed */
    struct fly_list jobs;
    uint32_t job_count;
    bool settled;
    bool stop;
};

/* Reads what is there from before. */
void local_scan(struct agent *a);
/* Anything but REPORT and DESTROY. */
void local_obey(struct agent *a, const struct agent_step *step);
/* A connection to the VM's keeper, which does not wait; -1: errno. */
int local_dial(struct agent *a, uint64_t id);
/* Whether the keeper's state shows that it is older than the previous release. */
bool local_has_old_keeper(struct agent *a, uint64_t id);
void local_free(struct local *l);

/* --- run_keeper.c --- */

/* Whether deploy/stop-vms has forbidden new keepers. Its marker counts only until the next boot. */
bool host_is_stopping(const struct agent *a);
/* Begins the keeper of its folder, once the VM's volumes are there, if it has any. False: errno. */
bool run_keeper(struct local *l, const struct agent_vm *vm, bool volumes);

/* --- store.c: descriptions --- */

/* A folder below another, made when it is missing; without a lock. */
enum fly_status store_open(struct folder *out, const struct folder *parent, const char *name,
                           struct fly_error *error);
/* The entries of `name` in the folder `at`, for readdir and closedir; NULL: it is no folder. */
DIR *store_list(int at, const char *name);
enum fly_status store_write(struct agent *a, const struct fly_workload *digest,
                            struct fly_bytes bytes, struct fly_error *error);
/* Unpacked into `arena`. */
enum fly_status store_read(struct agent *a, const struct fly_workload *digest,
                           struct fly_arena *arena, const Fly__V1__Workload **out,
                           struct fly_error *error);
void store_answer_links(struct agent *a, const struct fly_workload *digest, uint64_t ticket);
/* VMs that have it. */
uint32_t store_uses(struct agent *a, const struct fly_workload *digest);
/* Those that are stored, one after the other; `info` is that of its file. False: some may be
 * missing. */
typedef void store_see(void *user, const struct fly_workload *digest, const Fly__V1__Workload *w,
                       const struct stat *info);
bool store_each(struct agent *a, store_see *see, void *user);
/* The same for the releases of all apps with this name; "": as store_each. */
bool store_each_of_app(struct agent *a, const char *app, store_see *see, void *user);
/* Deletes a file of the description `digest`. */
void store_remove(struct agent *a, const struct fly_workload *digest, const char *name);
void store_fini(struct agent *a);

/* --- variables.c: the variables of programs --- */

/* Reads the agent's key, or makes it. */
enum fly_status variables_open(struct agent *a, const struct folder *state,
                               struct fly_error *error);
/* Whether there is one of that name among those that came with a description. */
bool variables_have(const struct agent *a, const struct agent_upload *description,
                    const char *name);
/* Stores those of a description, if it has any. UNAVAILABLE: they did not come along,
 * or are sealed for another key. */
enum fly_status variables_write(struct agent *a, const struct agent_upload *description,
                                struct fly_error *error);
/* Those that are stored, sealed for another key. False: they cannot be read. */
bool variables_give(const struct agent *a, const struct fly_workload *digest,
                    const uint8_t key[static ENV_KEY_SIZE], uint8_t out[static ENV_SEALED_MAX],
                    size_t *size);
/* Puts them where flyinit finds them, as a file of `owner`, which its VM's keeper removes … */
enum fly_status variables_place(struct agent *a, const struct fly_workload *digest, const char *vm,
                                uint32_t owner, char out[static VARIABLES_PATH_SIZE],
                                struct fly_error *error);
/* … or this does, when there is none: it was killed, or never began. */
void variables_remove(const struct agent *a, const char *vm);

/* --- folders.c: folders that users sent --- */

void folders_init(struct agent *a);
void folders_close(struct agent *a);
/* Unpacks a part that follows those before it; one that does not is only answered. */
enum fly_status folders_take(struct agent *a, const struct agent_upload *part, uint64_t *have,
                             struct fly_error *error);
/* Whether the subject sent the folder that a description names, if it names one. Then the folder
 * stays for AGENT_UNUSED_S; else NOT_FOUND. RESOURCE_EXHAUSTED: too little disk is free. */
enum fly_status folders_check(struct agent *a, const char *subject, struct fly_bytes description,
                              struct fly_error *error);
/* Whether the subject uploaded the directory. It then stays for AGENT_UNUSED_S. */
bool folders_sent(struct agent *a, const char *subject, const struct fly_workload *digest);
/* Lets the subject's workloads use a directory that is here. */
enum fly_status folders_grant(struct agent *a, const char *subject,
                              const struct fly_workload *digest, struct fly_error *error);
/* Removes what no description names, and what was left unfinished. */
void folders_sweep(struct agent *a);
/* Whether the disk has room for `what`, which is so large, if need be by evicting entries of the
 * trash. RESOURCE_EXHAUSTED: it has not. */
enum fly_status folders_check_disk(struct agent *a, uint64_t size, const char *what,
                                   struct fly_error *error);
/* The space that must be free for a VM's thin disk: a stated size, or a part of the default. */
uint64_t folders_disk_needed(const Fly__V1__Workload *w);

/* --- repack.c: archives of directories, for other hosts --- */

/* AGENT_FOLDER_GET: `question` is a packed fly.v1.FolderRequest. */
void repack_answer(struct agent *a, struct fly_bytes question, uint64_t ticket);
/* The size of the archive of the directory with this name; 0: it has no index. */
uint64_t repack_size(const struct agent *a, const char *hex);
/* Frees the indexes that are in memory. */
void repack_close(struct agent *a);

/* --- stage.c: workloads without a VM --- */

/* AGENT_STAGE: `question` is a packed fly.v1.StagedWorkload. */
void stage_answer(struct agent *a, struct fly_bytes question, uint64_t ticket);
/* The same for a launch. `error` is set only by a failure. */
void stage_launch(struct agent *a, const struct agent_upload *of, struct fly_error *error);

/* --- layers.c: what images are made of --- */

void layers_init(struct agent *a);
enum fly_status layers_open(struct agent *a, const struct folder *state, struct fly_error *error);
void layers_close(struct agent *a);
/* AGENT_LAYER_PUT and AGENT_LAYER_GET: answered by the hook, perhaps later. */
void layers_answer(struct agent *a, enum agent_question question, const struct agent_upload *about,
                   uint64_t ticket);
/* Whether all layers of the image are here that a description names, if it names one. NOT_FOUND:
 * one is not. */
enum fly_status layers_check(struct agent *a, struct fly_bytes description,
                             struct fly_error *error);
/* Removes what an agent left that was killed. */
void layers_sweep(struct agent *a);
/* The layer of this digest, in hex. False: it is being unpacked. */
bool layers_remove(struct agent *a, const char *hex);

/* --- images.c: which images are kept --- */

/* AGENT_IMAGES and AGENT_IMAGES_PRUNE */
void images_answer(struct agent *a, bool prune, uint64_t ticket);
/* Removes layers that nobody needed for a week, and others when the disk gets full. */
void images_sweep(struct agent *a);

/* --- build_caches.c: the disks on which builders keep layers --- */

/* Below the state directory. OWNER/disk is a file system like that of a volume. */
#define BUILD_CACHES_DIRECTORY "build-caches"

void build_caches_start(struct agent *a);
/* AGENT_BUILD_CACHES and AGENT_BUILD_CACHES_DELETE */
void build_caches_answer(struct agent *a, struct fly_bytes owner, bool deletes, uint64_t ticket);
/* Deletes the caches that have expired. */
void build_caches_sweep(struct agent *a);
uint64_t build_caches_idle_bytes(struct agent *a);
/* Deletes idle caches, the oldest first, until `bytes` are free. Returns the freed bytes. */
uint64_t build_caches_evict(struct agent *a, uint64_t bytes);

/* --- releases.c: what stays of apps --- */

struct workload_pins {
    struct fly_workload *digests;
    size_t count;
};
struct release;
struct releases {
    struct release *list;
    size_t count;
    struct workload_pins pins; /* of the trash; only if all apps were asked for */
};
/* The stored releases of all apps with this name, or with "" of all apps. False: some may be
 * missing. releases_free in every case. */
bool releases_find(struct agent *a, const char *app, struct releases *out);
void releases_free(struct releases *of);
/* `info` is that of a description's file. */
bool releases_is_dropped(const struct stat *info);
/* Whether the description is one of the last of its app or in the trash, and so stays though no VM
 * has it. */
bool releases_keep(const struct releases *of, const struct fly_workload *workload);
/* Whether a stored release of the app uses the directory. */
bool releases_use_folder(struct agent *a, const char *owner, const char *app,
                         const struct fly_workload *folder);
/* Removes descriptions that neither a VM nor an app has. */
void releases_sweep(struct agent *a);
/* Begins to delete such releases with their files, and returns the least that this will free
 * (trash/superseded.c). */
uint64_t superseded_delete(struct agent *a);
/* The space that those deletions have yet to free; 0: they have ended. */
uint64_t superseded_pending_bytes(const struct agent *a);
/* AGENT_RELEASES: `question` is a packed fly.v1.SliceReleasesRequest. */
void releases_answer(struct agent *a, struct fly_bytes question, uint64_t ticket);

/* --- volume/: disks that outlive VMs --- */

struct volume_holder {
    char id[VMID_TEXT_SIZE];
    char name[FLY_NAME_SIZE];
    uint64_t vm;
    uint32_t place; /* among the VM's volumes */
    char process[FLY_NAME_SIZE];
    bool concurrent;
};

/* The text of volumes.sh, for `sh -c`, and its $0. */
const char *volumes_script(void);
void volumes_find_tool(char out[static PATH_MAX]);

/* Whether a VM has the volume in a way that excludes this use of it. */
bool volumes_rival(struct agent *a, const char *owner, const Fly__V1__Volume *volume,
                   struct volume_holder *out);
/* Whether a VM has the volume exclusively, running or not. */
bool volumes_holder(struct agent *a, const char *owner, const char *name,
                    struct volume_holder *out);
/* Whether a VM of `subject` may have the volumes of a description, if it names any.
 * ALREADY_EXISTS: the error's text names the VM that has one. RESOURCE_EXHAUSTED: too little disk
 * is free for new ones. */
enum fly_status volumes_check(struct agent *a, const char *subject, struct fly_bytes description,
                              struct fly_error *error);
/* RESOURCE_EXHAUSTED: too little disk is free for those of its volumes that do not exist yet. */
enum fly_status volumes_check_disk(struct agent *a, const Fly__V1__Workload *w,
                                   struct fly_error *error);
/* FAILED_PRECONDITION: one of its volumes was on this host, and is gone although nobody removed it.
 */
enum fly_status volumes_check_present(const struct agent *a, const Fly__V1__Workload *w,
                                      struct fly_error *error);
/* AGENT_EXPECT_VOLUMES */
void volumes_expect(struct agent *a, struct fly_bytes lines, uint64_t ticket);
/* AGENT_VANISHED_VOLUMES */
void volumes_tell_vanished(struct agent *a, uint64_t cursor, uint64_t ticket);
/* The VM has them from now on, whether they were made yet or not. */
enum fly_status volumes_take(struct agent *a, const struct agent_vm *vm, const Fly__V1__Workload *w,
                             struct fly_error *error);
/* For vm.json: the workload's volumes, and then its file mounts. `dir` is the state directory. */
struct json_t *volumes_encode(const char *dir, const Fly__V1__Workload *w);

void volumes_init(struct agent *a);
/* Ends what an agent left that was killed. */
void volumes_begin(struct agent *a);
/* Changes that are under way go on. */
void volumes_close(struct agent *a);
/* AGENT_VOLUMES and AGENT_TRANSFER */
void volumes_answer(struct agent *a, enum agent_question question, const struct agent_upload *about,
                    uint64_t ticket);

/* --- trash/: deleted data --- */

void trash_start(struct agent *a);
/* Restores that are in progress go on. */
void trash_stop(struct agent *a);
/* port_files.c: AGENT_LAN_LIMIT and AGENT_PORT_GUARD. */
void port_files_answer(struct agent *a, enum agent_question question, struct fly_bytes text,
                       uint64_t ticket);
/* old_processes.c: AGENT_OLD_PROCESSES. */
void old_processes_answer(struct agent *a, uint64_t ticket);

/* AGENT_NETWORK. The answer comes once the rules are in force. */
void network_answer(struct agent *a, struct fly_bytes question, uint64_t ticket);
void network_close(struct agent *a);

/* AGENT_TRASH. The first `about->offset` is 0; an answer with `comes` has the next in `have`. */
void trash_answer(struct agent *a, const struct agent_upload *about, uint64_t ticket);
/* Appends the workloads that entries keep. False: some may be missing. */
bool pins_read_all(const struct agent *a, struct workload_pins *out);
bool pins_include(const struct workload_pins *pins, const struct fly_workload *digest);

/* Calls `see` for the release to which each automatic snapshot in the trash belongs. */
typedef void trash_see_release(void *user, const char *owner, const char *app, uint32_t number);
void trash_each_held_release(struct agent *a, trash_see_release *see, void *user);
/* The automatic snapshot `id` keeps this release stored, because a rollback needs both. */
void trash_hold_release(struct agent *a, const char *id, const char *app, uint32_t number);

/* trash/written.c */
enum { WRITTEN_ARGUMENTS = 9 };
/* Of a replica's two entries in the trash. */
struct written_ids {
    char databases[FLY_NAME_SIZE];
    char files[FLY_NAME_SIZE];
};
struct written_command {
    const char *argv[WRITTEN_ARGUMENTS + 1];
    char tool[PATH_MAX];
    struct written_ids ids;
    char process[FLY_NAME_SIZE];
    char owner[FLY_SUBJECT_SIZE];
    char app[FLY_NAME_SIZE];
};
/* The program that `flykeeper --clean` must run before the VM's directory is removed. argv[0] is
 * NULL if the VM is not a replica, or its app was purged. */
void written_saver(const struct local *l, struct written_command *out);
/* After the VM's directory has been removed. */
void written_saved(const struct local *l);
void written_close(struct agent *a);

/* --- link_socket.c: where keepers ask for links --- */

/* False: errno. */
bool link_socket_open(struct agent *a);

/* --- news.c: for the core --- */

void agent_found(struct agent *a, uint64_t id, const struct agent_folder *folder);
void agent_failed(struct agent *a, uint64_t id, const char *text);

/* --- allot.c: both fill in l->file --- */

enum fly_status allot_port(struct local *l, struct fly_error *error);
void allot_ids(struct local *l, const Fly__V1__Workload *workload);

#endif
