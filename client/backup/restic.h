/*
 * restic - runs restic 0.14 or later on one repository, one process at a time. Shell.
 *
 * Secrets reach restic through its environment, never as arguments. restic gets SIGINT when this
 * process dies, so that it releases its lock.
 */
#ifndef FLY_CLIENT_BACKUP_RESTIC_H
#define FLY_CLIENT_BACKUP_RESTIC_H

#include <stddef.h>
#include <sys/types.h>

#include "client/backup/stall.h"
#include "proto/model/app/backup_repository.h"

enum { RESTIC_ENV_MAX = BACKUP_VARIABLES_MAX + 16 };

/* What has been observed of the running restic. The times count only while it is waited for. */
struct restic_watch {
    int64_t retrying_ms;
    int64_t connecting_ms;
    int64_t next_notice_ms;   /* as `retrying_ms` */
    struct fly_error verdict; /* why restic was ended */
};

struct restic {
    const Fly__V1__BackupRepository *repository;
    char *env[RESTIC_ENV_MAX];
    char options[3][768];
    size_t option_count;
    int key; /* these three are files in memory; -1: none */
    int known_hosts;
    int ca;
    pid_t pid;          /* 0: restic is not running */
    struct stall stall; /* ends a hung restic; wait on restic's pipes only through it */
    struct restic_watch watch;
    bool probes;  /* the next run is a small request to an untried server, so silence ends it */
    bool reached; /* a run has succeeded, so the settings are right and a fault may pass */
    int output;
    int errors;
};

/* Borrows the repository, which passed backup_repository_check. `cache` NULL: no cache. */
void restic_init(struct restic *r, const Fly__V1__BackupRepository *repository, const char *cache);
void restic_fini(struct restic *r);

/* `arguments` ends with NULL. `input` -1: none. `output` -1: restic_finish returns the output. */
enum fly_status restic_start(struct restic *r, const char *const *arguments, int input, int output,
                             struct fly_error *error);
/* Waits for restic. `text` may be NULL; after a success the caller frees *text. Failures:
 * UNAUTHENTICATED: wrong password; NOT_FOUND: no repository; RESOURCE_EXHAUSTED: full;
 * DATA_LOSS: damaged; ABORTED: locked; CANCELLED; or UNAVAILABLE. */
enum fly_status restic_finish(struct restic *r, char **text, size_t *size, struct fly_error *error);
enum fly_status restic_run(struct restic *r, const char *const *arguments, char **text,
                           size_t *size, struct fly_error *error);
/* Asks the running restic to give up. Async-signal-safe. */
void restic_interrupt(void);

/* The host keys that ssh has accepted, for the caller to free. */
char *restic_known_hosts(const struct restic *r);
/* A file in memory with these contents, which only this user can open. */
int restic_memory_file(const void *data, size_t size);
/* The file's contents and a NUL, for the caller to free. `size` may be NULL. */
char *restic_read_file(int fd, size_t *size);

#endif
