/*
 * A volume follows its seed, so a file that leaves the seed leaves the volume too. Therefore data
 * seeds a volume only once: a checkout without the data must not delete it, and a local database
 * must not be mixed into the deployed one.
 */
#include "client/deploy/compose/sources.h"

#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/deploy/compose/attributes.h"
#include "client/deploy/compose/seal.h"
#include "client/deploy/compose/values.h"
#include "client/lib/output/shape_summary.h"
#include "client/source/files/context.h"
#include "client/source/files/tool.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/archive.h"
#include "proto/model/seed_attributes.h"

#define DATABASE_FILES "PG_VERSION ibdata1 aria_log_control WiredTiger appendonlydir"
#define DATABASE_SUFFIXES ".db .sqlite .sqlite3 .duckdb .rdb .db-wal .sqlite-wal .sqlite3-wal"
#define PLACEHOLDERS ".gitkeep .keep .gitignore .DS_Store"

/* EMPTIED is FOLLOW for a directory whose last file was deleted. */
enum use { FOLLOW, EMPTIED, ONCE, OMIT };

struct survey {
    uint64_t bytes;
    size_t entries;
    bool has_files;
    bool is_database;
    const FTSENT *database; /* the directory of a database that the walk is in */
    int64_t database_ms;    /* the last change to a database at any depth; 0: there is none */
    const char *problem;    /* why it cannot be uploaded; NULL: it can */
    const char *skipped;    /* the first entry that an archive cannot hold */
};

static bool is_database_directory(const char *path)
{
    for (const char *at = DATABASE_FILES; *at != '\0'; at += strspn(at, " ")) {
        const size_t size = strcspn(at, " ");
        char marker[PATH_MAX];
        (void)snprintf(marker, sizeof marker, "%s/%.*s", path, (int)size, at);
        if (access(marker, F_OK) == 0) {
            return true;
        }
        at += size;
    }
    return false;
}

static void track_databases(struct survey *s, const FTSENT *entry)
{
    const char *dot = strrchr(entry->fts_name, '.');
    const char *suffix = dot != NULL ? dot : "none";

    if (entry->fts_info == FTS_D && s->database == NULL &&
        is_database_directory(entry->fts_accpath)) {
        s->database = entry;
        s->is_database = s->is_database || entry->fts_level == 0;
    } else if (entry == s->database) {
        s->database = NULL;
    } else if (entry->fts_info == FTS_F && !value_is_one_of(suffix, ".conf .cnf") &&
               (s->database != NULL || value_is_one_of(suffix, DATABASE_SUFFIXES))) {
        const int64_t ms = (int64_t)entry->fts_statp->st_mtime * 1000 + 1;
        s->database_ms = ms > s->database_ms ? ms : s->database_ms;
    }
}

static enum fly_status visit(void *user, const FTSENT *entry, const char *path)
{
    struct survey *s = user;
    const int info = entry->fts_info;

    (void)path;
    if (info == FTS_DNR || info == FTS_ERR || info == FTS_NS ||
        (info == FTS_F && access(entry->fts_accpath, R_OK) != 0)) {
        s->problem = stack_format("%.200s is not readable", entry->fts_path);
    } else if (s->skipped == NULL && !dir_can_hold(entry)) {
        s->skipped = stack_format("%.200s", entry->fts_path);
    }
    s->bytes += info == FTS_F ? (uint64_t)entry->fts_statp->st_size : 0;
    s->entries += info != FTS_DP;
    if (s->bytes > ARCHIVE_SIZE_MAX || s->entries > ARCHIVE_ENTRIES_MAX) {
        s->problem = stack_format("it has more than %d MB or %d files", ARCHIVE_SIZE_MAX / 1000000,
                                  ARCHIVE_ENTRIES_MAX);
    }
    s->has_files = s->has_files ||
                   (info != FTS_D && info != FTS_DP &&
                    (entry->fts_level == 0 || !value_is_one_of(entry->fts_name, PLACEHOLDERS)));
    track_databases(s, entry);
    return s->problem != NULL ? FLY_CANCELLED : FLY_OK;
}

static bool is_deployed(const Fly__V1__AppRelease *live, const char *volume)
{
    for (size_t i = 0; live != NULL && i < live->n_processes; i++) {
        for (size_t k = 0; k < live->processes[i]->n_volumes; k++) {
            if (strcmp(live->processes[i]->volumes[k], volume) == 0) {
                return true;
            }
        }
    }
    return false;
}

static void report(json_t *findings, const struct stack_source *source, const char *text)
{
    stack_add_finding(findings, stack_format("%s: %s %s", source->origin, source->shown, text));
}

/* Several services may mount the source, and it gets one entry. */
static void note_ignored(const struct stack *stack, const struct stack_source *source,
                         const char *why)
{
    json_t *noted = shape_summary_names(stack->ignored, SUMMARY_IGNORED, "file");
    const struct summary_entry entry = {SUMMARY_IGNORED, "file", "", source->shown, .text = NULL};
    bool known = false;

    for (size_t i = 0; i < json_array_size(noted); i++) {
        known = known || strcmp(value_text(json_array_get(noted, i)), source->shown) == 0;
    }
    if (!known) {
        (void)shape_summary_add(stack->ignored, entry,
                                "%s is not uploaded (%s), and volume %s keeps its own files",
                                source->shown, why, source->volume);
    }
    json_decref(noted);
}

static void omit(const struct stack *stack, const struct stack_source *source, const char *why)
{
    report(stack->notes, source,
           stack_format("is not uploaded (%s), and volume %s keeps its own files", why,
                        source->volume));
    note_ignored(stack, source, why);
}

/* A failed deploy leaves its volumes. If the project ran under Docker since then, the host would
 * keep the older database. */
static void check_left_over(const struct stack *stack, const struct stack_source *source,
                            const struct survey *s)
{
    const bool newer = stack->last_event_ms != 0 && s->database_ms > stack->last_event_ms;

    report(
        newer ? stack->missing : stack->notes, source,
        stack_format("has a database%s, but volume %s already exists and keeps any database that "
                     "it has: to use the local one, run 'flyrpc volume remove %s' before the "
                     "deploy%s",
                     newer ? " that has changed since the last deploy" : "", source->volume,
                     source->volume, newer ? "; otherwise move the local one away" : ""));
}

/* git has no empty directories, so a directory disappears with its last file. A plain archive or a
 * copy of the Compose file may lack a directory for other reasons. */
static bool is_from_git(const struct stack *stack)
{
    const char *const argv[] = {"git", "-C", stack->directory, "ls-files", "--", ".", NULL};
    char first[PATH_MAX] = "";

    if (stack->root != NULL) {
        return stack->is_clone;
    }
    tool_ask_line(argv, first, sizeof first);
    return first[0] != '\0';
}

/* A checkout never has the files that git ignores, so their absence deletes nothing. A copy has no
 * repository, and gets an empty one. False also if git cannot tell. */
static bool git_would_have(const struct stack *stack, const struct stack_source *source)
{
    static const char script[] =
        "cd \"$1\" || exit\n"
        "if [ -n \"$2\" ]; then\n"
        "    GIT_DIR=$(mktemp -d) && export GIT_DIR && trap 'rm -rf \"$GIT_DIR\"' EXIT || exit\n"
        "    git init -q --bare && export GIT_WORK_TREE=\"$2\" || exit\n"
        "fi\n"
        "git check-ignore -q -- \"$3/file\"\n"
        "[ $? = 1 ] && echo yes";
    const char *root = stack->root != NULL ? stack->root : "";
    const char *const argv[] = {"sh", "-c",          script, "sh", stack->directory,
                                root, source->shown, NULL};
    char answer[sizeof "yes\n"] = "";

    tool_ask_line(argv, answer, sizeof answer);
    return answer[0] != '\0';
}

/* For a directory without files, whose volume exists. */
static enum use choose_for_empty(const struct stack *stack, const struct stack_source *source)
{
    if (stack->target == NULL || source->is_file) {
        return OMIT;
    }
    const struct merges_target asker = {.command = stack->target->command,
                                        .owner = stack->target->owner};
    const enum merges_files files = merges_find_files(&asker, source->volume);

    if (files == MERGES_NO_FILES) {
        return OMIT;
    }
    if (source->part.path != NULL ||
        (source->is_deleted && is_from_git(stack) && git_would_have(stack, source))) {
        return EMPTIED;
    }
    if (files == MERGES_HAS_FILES) {
        omit(stack, source,
             "it does not exist; an empty directory would delete the project's files");
    }
    return OMIT;
}

static enum use choose_use(const struct stack *stack, const struct stack_source *source,
                           const Fly__V1__AppRelease *live)
{
    const struct context context = {.root = source->part.path};
    const char *volume = source->volume;
    const bool exists = volume != NULL && json_object_get(stack->volumes, volume) != NULL;
    struct survey s = {.bytes = 0};

    if (context.root != NULL) {
        (void)context_walk(&context, visit, &s, NULL);
        /* A dump alone is the directory of Redis. Beside other files, it may be a leftover. */
        s.is_database =
            s.is_database ||
            (s.entries == 2 && access(stack_format("%s/dump.rdb", context.root), F_OK) == 0);
    }
    if (exists && (s.problem != NULL || (s.is_database && is_deployed(live, volume)))) {
        omit(stack, source, s.problem != NULL ? s.problem : "it is a database");
        return OMIT;
    }
    if (s.problem != NULL) {
        report(stack->missing, source,
               stack_format("cannot be uploaded: %s; %s%s", s.problem,
                            volume != NULL ? "import it first with: flyrpc volume import "
                                           : "mount a path of the host instead",
                            volume != NULL ? volume : ""));
        return OMIT;
    }
    if (s.skipped != NULL) {
        report(stack->notes, source,
               stack_format("is uploaded without special files and symlinks that leave it, such "
                            "as %s",
                            s.skipped));
    }
    if (exists && s.database_ms != 0 && !is_deployed(live, volume)) {
        check_left_over(stack, source, &s);
        return s.is_database ? ONCE : FOLLOW;
    }
    if (volume != NULL && s.is_database) {
        report(stack->notes, source,
               stack_format("is a database, and is copied to volume %s only this once: its server "
                            "must not be running here",
                            volume));
        return ONCE;
    }
    if (volume == NULL || s.has_files) {
        return FOLLOW;
    }
    return exists ? choose_for_empty(stack, source) : ONCE;
}

static void remove_seed(const Fly__V1__Workload *w, const char *volume)
{
    for (size_t i = 0; volume != NULL && i < w->n_volumes; i++) {
        if (strcmp(w->volumes[i]->name, volume) == 0) {
            w->volumes[i]->seed = stack_format("%s", "");
        }
    }
}

void sources_check(const struct stack_service *service, const Fly__V1__AppRelease *live)
{
    for (size_t i = 0; i < service->source_count; i++) {
        if (choose_use(service->stack, &service->sources[i], live) == OMIT) {
            remove_seed(stack_workload(service), service->sources[i].volume);
        }
    }
}

static void pack(const struct stack_service *service, const struct dir_part *parts, size_t count)
{
    struct dir *dir = &service->process.program->dir;
    struct fly_error error = {0};

    if (dir->archive != NULL) {
        (void)fclose(dir->archive);
    }
    if (dir_pack_parts(dir, parts, count, &error) != FLY_OK) {
        stack_miss(SERVICE_KEY(service, "volumes"), "%s", error.text);
    }
}

void sources_pack(struct stack_service *service, const Fly__V1__AppRelease *live)
{
    struct program *program = service->process.program;
    struct dir_part *parts = deploy_allocate(service->source_count * sizeof *parts);
    enum use *uses = deploy_allocate(service->source_count * sizeof *uses);
    Fly__V1__Variable identity = FLY__V1__VARIABLE__INIT;
    size_t count = 0;

    if (service->source_count == 0) {
        return;
    }
    if (service->stack->seals) {
        seal_sources(service);
    }
    for (size_t i = 0; i < service->source_count; i++) {
        uses[i] = choose_use(service->stack, &service->sources[i], live);
        service->sources[i].follows = uses[i] == FOLLOW || uses[i] == EMPTIED;
        if (uses[i] == EMPTIED) {
            service->sources[i].part.extra_name = SEED_ATTRIBUTES_FILE;
            service->sources[i].part.extra = (struct fly_bytes){
                (const uint8_t *)SEED_ATTRIBUTES_EMPTIED, sizeof SEED_ATTRIBUTES_EMPTIED};
        }
        if (service->sources[i].follows) {
            parts[count++] = service->sources[i].part;
        } else if (uses[i] == OMIT) {
            remove_seed(&program->workload, service->sources[i].volume);
        }
    }
    pack(service, parts, count);
    memcpy(service->files_digest, program->dir.digest, DIR_DIGEST_SIZE);
    identity.name = stack_format(DEPLOY_FILES_VARIABLE);
    identity.value = deploy_allocate(2 * DIR_DIGEST_SIZE + 1);
    fly_hex_encode(program->dir.digest, DIR_DIGEST_SIZE, identity.value);
    variables_replace(&program->variables, &identity);

    bool has_more = false; /* what only a first copy needs is not part of the identity */
    count = 0;
    for (size_t i = 0; i < service->source_count; i++) {
        struct stack_source source = service->sources[i];
        if (uses[i] != OMIT) {
            const bool first =
                source.volume != NULL && uses[i] != EMPTIED && !is_deployed(live, source.volume);
            has_more =
                (first && attributes_add(service->stack, &source)) || uses[i] == ONCE || has_more;
            parts[count++] = source.part;
        }
    }
    if (has_more) {
        pack(service, parts, count);
    }
    if (count > 0) {
        program->workload.folder = (ProtobufCBinaryData){DIR_DIGEST_SIZE, program->dir.digest};
    } else if (program->dir.archive != NULL) {
        (void)fclose(program->dir.archive);
        program->dir.archive = NULL;
    }
}
