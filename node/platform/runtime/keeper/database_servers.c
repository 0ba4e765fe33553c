#include "node/platform/runtime/keeper/database_servers.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/file.h"

#define REDIS_DUMP "dump.rdb"

enum {
    SEARCH_DIRECTORIES = 64,
    SEARCH_ENTRIES = 256, /* of one directory */
    PATH_SIZE = 64,
    NAME_SIZE = 32,
    GROUPS_SIZE = 4096,
    DIRECTORY_FLAGS = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_NOATIME | O_CLOEXEC,
};

/* PostgreSQL's own lock relies on process IDs and shared memory, which containers do not share.
 * Redis has no lock. InnoDB locks its files. */
static const struct database_server servers[] = {
    {"PostgreSQL", {"postgres", "postmaster"}, "PG_VERSION", "global", true},
    {"Redis", {"redis-server", "valkey-server", "keydb-server"}, "appendonlydir", NULL, true},
    {"Redis", {"redis-server", "valkey-server", "keydb-server"}, "appendonly.aof", NULL, true},
    {"Redis", {"redis-server", "valkey-server", "keydb-server"}, REDIS_DUMP, NULL, true},
    {"MariaDB or MySQL", {"mariadbd", "mysqld"}, "ibdata1", NULL, false},
};

/* The text is empty if the process has exited. */
static void read_process_file(pid_t pid, const char *name, char *text, size_t size)
{
    char path[PATH_SIZE];

    (void)snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
    const ssize_t length = fly_file_read_text(AT_FDCWD, path, FILE_FOLLOW, text, size);
    text[length > 0 ? length - 1 : 0] = '\0'; /* without the last newline */
}

static bool has_program(const struct database_server *server, const char *name)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(server->programs); i++) {
        if (server->programs[i] != NULL && strcmp(server->programs[i], name) == 0) {
            return true;
        }
    }
    return false;
}

bool database_server_runs_as(const struct database_server *server, pid_t pid)
{
    char name[NAME_SIZE];

    read_process_file(pid, "comm", name, sizeof name);
    return has_program(server, name);
}

static const char *word_at(const json_t *command, size_t index)
{
    const char *word = json_string_value(json_array_get(command, index));

    return word != NULL ? word : "";
}

static bool is_value(const json_t *command, size_t index)
{
    return index < json_array_size(command) && strncmp(word_at(command, index), "--", 2) != 0;
}

static bool has_only_value(const json_t *command, size_t option, const char *value)
{
    return is_value(command, option + 1) && !is_value(command, option + 2) &&
           strcasecmp(word_at(command, option + 1), value) == 0;
}

/* Whether the command turns off both snapshots and the append-only file. A configuration file may
 * turn on either, and later options override it. */
static bool starts_cache(const struct database_server *redis, const json_t *command)
{
    const size_t count = json_array_size(command);
    size_t program = 0;

    while (program < count && !has_program(redis, basename(word_at(command, program)))) {
        program++;
    }
    bool may_save = true;
    bool may_append = is_value(command, program + 1);
    for (size_t i = program + 1; i < count; i++) {
        const char *word = word_at(command, i);
        if (strcasecmp(word, "--save") == 0) {
            may_save = !has_only_value(command, i, "");
        } else if (strcasecmp(word, "--appendonly") == 0) {
            may_append = !has_only_value(command, i, "no");
        } else if (strcasecmp(word, "--include") == 0 ||
                   (!is_value(command, i) && strchr(word, ' ') != NULL)) { /* "--save 60 1" */
            may_save = may_append = true;
        }
    }
    return !may_save && !may_append;
}

bool database_server_saves_later(pid_t pid, const json_t *command)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(servers); i++) {
        if (strcmp(servers[i].marker, REDIS_DUMP) == 0) {
            return database_server_runs_as(&servers[i], pid) && !starts_cache(&servers[i], command);
        }
    }
    return false;
}

bool database_process_is_in(const char *vm, pid_t pid)
{
    char groups[GROUPS_SIZE];

    read_process_file(pid, "cgroup", groups, sizeof groups);
    return strstr(groups, vm) != NULL;
}

int database_server_open_cwd(pid_t pid)
{
    char name[NAME_SIZE];
    char path[PATH_SIZE];

    read_process_file(pid, "comm", name, sizeof name);
    for (size_t i = 0; i < FLY_ARRAY_COUNT(servers); i++) {
        if (has_program(&servers[i], name)) {
            (void)snprintf(path, sizeof path, "/proc/%d/cwd", (int)pid);
            return open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
        }
    }
    return -1;
}

static bool has_entry(int directory, const char *name)
{
    struct stat info;

    return fstatat(directory, name, &info, AT_SYMLINK_NOFOLLOW) == 0;
}

const struct database_server *database_server_of(int directory)
{
    for (size_t i = 0; i < FLY_ARRAY_COUNT(servers); i++) {
        if (has_entry(directory, servers[i].marker) &&
            (servers[i].companion == NULL || has_entry(directory, servers[i].companion))) {
            return &servers[i];
        }
    }
    return NULL;
}

/* Closes the directory, and returns the queue's new length. */
static size_t queue_subdirectories(int directory, int queue[static SEARCH_DIRECTORIES],
                                   size_t count)
{
    DIR *list = fdopendir(directory);

    if (list == NULL) {
        (void)close(directory);
        return count;
    }
    for (int i = 0; i < SEARCH_ENTRIES && count < SEARCH_DIRECTORIES; i++) {
        const struct dirent *entry = readdir(list);
        if (entry == NULL) {
            break;
        }
        if (entry->d_type != DT_DIR || strcmp(entry->d_name, ".") == 0 ||
            strcmp(entry->d_name, "..") == 0) {
            continue;
        }
        const int child = openat(directory, entry->d_name, DIRECTORY_FLAGS);
        if (child >= 0) {
            queue[count++] = child;
        }
    }
    (void)closedir(list);
    return count;
}

void database_servers_search(const char *path, database_visit *visit, void *user)
{
    int queue[SEARCH_DIRECTORIES] = {open(path, DIRECTORY_FLAGS)};
    size_t count = queue[0] >= 0 ? 1 : 0;

    for (size_t i = 0; i < count; i++) {
        const struct database_server *server = database_server_of(queue[i]);
        if (server != NULL && server->needs_guard) {
            visit(user, server, queue[i], 0);
            (void)close(queue[i]);
        } else {
            count = queue_subdirectories(queue[i], queue, count);
        }
    }
}

void database_servers_outside(const char *vm, dev_t device, database_visit *visit, void *user)
{
    DIR *processes = opendir("/proc");
    const struct dirent *entry = NULL;
    struct stat info;

    while (processes != NULL && (entry = readdir(processes)) != NULL) {
        const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        const int cwd = pid > 0 ? database_server_open_cwd(pid) : -1;
        if (cwd < 0) {
            continue;
        }
        const struct database_server *server =
            fstat(cwd, &info) == 0 && info.st_dev == device ? database_server_of(cwd) : NULL;
        /* In this order, a process that exits meanwhile does not count. */
        if (server != NULL && server->needs_guard && !database_process_is_in(vm, pid) &&
            database_server_runs_as(server, pid)) {
            visit(user, server, cwd, pid);
        }
        (void)close(cwd);
    }
    if (processes != NULL) {
        (void)closedir(processes);
    }
}
