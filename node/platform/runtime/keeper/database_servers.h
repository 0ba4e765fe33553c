/*
 * database_servers - recognizes the processes and the data directories of database servers. Shell.
 *
 * Each of these servers makes its data directory its working directory.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_DATABASE_SERVERS_H
#define FLY_NODE_RUNTIME_KEEPER_DATABASE_SERVERS_H

#include <jansson.h>
#include <stdbool.h>
#include <sys/types.h>

struct database_server {
    const char *title;
    const char *programs[3]; /* as in /proc/PID/comm */
    const char *marker;      /* in the data directory. The server opens it before its first write */
    const char *companion;   /* another entry that the data directory has, or NULL */
    bool needs_guard;        /* a second server would start, and would damage the files */
};

/* Only for servers that need a guard. `directory` is lent for the call. `pid` is a process of the
 * server, or 0 if none is known. */
typedef void database_visit(void *user, const struct database_server *server, int directory,
                            pid_t pid);

bool database_server_runs_as(const struct database_server *server, pid_t pid);
/* Whether the process is a server whose data directory may have no marker for minutes.
 * `command` is that of its VM, because Redis overwrites its own arguments. */
bool database_server_saves_later(pid_t pid, const json_t *command);
/* Opens the working directory with O_PATH, which reads nothing from its disk. -1: the process is
 * not a server. */
int database_server_open_cwd(pid_t pid);
/* NULL: this is not a data directory. */
const struct database_server *database_server_of(int directory);
/* Visits the data directories in the top levels of `path`. The effort is limited. */
void database_servers_search(const char *path, database_visit *visit, void *user);
/* Visits the data directories on the device in which servers outside the VM run, once for each of
 * their processes. */
void database_servers_outside(const char *vm, dev_t device, database_visit *visit, void *user);
bool database_process_is_in(const char *vm, pid_t pid);

#endif
