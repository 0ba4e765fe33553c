/*
 * host_adopt - a node whose log is in its folder finds that etcd has a log of the slice too.
 *
 * Either the folder is a restored copy, or the store was rescued from a member that had missed the
 * slice's departure. The node leads the log in etcd, compares the two logs before it answers any
 * call, and continues with the later one. The other log stays on disk, beside the slice's folder.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "node/etcd/txn.h"
#include "node/slice/home.h"
#include "node/slice/host_parts.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"

enum { QUESTION_ID = 1 };

/* --- the question --- */

static bool has_log(const struct replica_answer *answer)
{
    return answer->floor.index > 0 ? answer->floor.size > 0 : answer->entry_count > 0;
}

static void on_answer(void *user, uint64_t id, struct fly_bytes reply)
{
    struct host *h = user;
    struct txn_answer answer;
    struct fly_error error;
    const bool found =
        txn_read(REPLICA_READ, id, reply, &answer, &error) == FLY_OK && has_log(&answer.answer);

    txn_answer_fini(&answer);
    h->adoption.asked_ms = 0;
    h->adoption.knows = true;
    h->adoption.is_due = found;
    if (!found && !h->writes && !h->adoption.compares) {
        host_rival_end(h);
    }
}

void host_ask_store(struct host *h, bool exists)
{
    const struct replica_ask read = {
        .kind = REPLICA_READ, .id = QUESTION_ID, .index = 1, .fresh = true};
    char prefix[TXN_PREFIX_SIZE];

    if (!exists && h->adoption.asked_ms != 0) {
        etcd_drop(h->config.etcd, h);
        h->adoption.asked_ms = 0;
    } else if (exists && h->config.etcd != NULL && !h->adoption.knows &&
               h->adoption.asked_ms == 0 && !h->closing) {
        h->adoption.asked_ms = fly_clock_boot_ms();
        txn_prefix(h->config.cluster, h->config.tag, prefix);
        etcd_txn(h->config.etcd, txn_pack(prefix, &read), read.id, on_answer, h);
    }
}

bool host_awaits_store(const struct host *h, int64_t patience_ms, int64_t now_ms)
{
    return h->adoption.is_due || h->adoption.compares ||
           (h->adoption.asked_ms != 0 && now_ms - h->adoption.asked_ms < patience_ms);
}

/* --- the comparison --- */

void host_adopt_begin(struct host *h)
{
    h->adoption.compares = true;
    h->adoption.was_together = h->together;
    h->together = true;
}

/* Jobs make no events. Each start raises the term of a restored folder too, so the terms count only
 * against a log that a rescue has brought back. */
static bool folder_has_more(const struct host *h, const struct slice_totals *stored)
{
    const struct host_adoption *a = &h->adoption;
    const uint64_t stored_jobs = work_totals(slice_work(owner_state(h->owner)))->numbers;

    if (a->folder.seq != stored->seq) {
        return a->folder.seq > stored->seq;
    }
    if (a->folder_jobs != stored_jobs) {
        return a->folder_jobs > stored_jobs;
    }
    return a->folder.term > stored->term && stored->term < etcd_term_floor(h->config.etcd);
}

static bool folder_is_later(const struct host *h, const struct slice_totals *stored)
{
    const struct slice_totals *folder = &h->adoption.folder;

    if (folder->incarnation == stored->incarnation) {
        return folder_has_more(h, stored);
    }
    for (size_t i = 0; i < SLICE_LOST_MAX; i++) {
        if (folder->lost[i] == stored->incarnation) {
            return true;
        }
    }
    return false;
}

static enum fly_status link_files(const char *from, const char *to, struct fly_error *error)
{
    DIR *files = opendir(from);
    const int target = open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int cause = files != NULL && target >= 0 ? 0 : errno;

    for (const struct dirent *at = NULL;
         files != NULL && cause == 0 && (at = readdir(files)) != NULL;) {
        if (at->d_name[0] != '.' && linkat(dirfd(files), at->d_name, target, at->d_name, 0) != 0) {
            cause = errno;
        }
    }
    if (files != NULL) {
        (void)closedir(files);
    }
    if (target >= 0) {
        (void)close(target);
    }
    return cause == 0 ? FLY_OK
                      : fly_error_set(error, FLY_UNAVAILABLE, "%.200s: %s", to, strerror(cause));
}

/* The folder's files stay in place until the log returns from etcd, which replaces them. */
static void keep_folder(const struct host *h, const struct slice_totals *stored)
{
    char path[JOURNAL_DIR_MAX];
    struct fly_error error;
    const bool kept = host_make_aside(h->config.dir, path, &error) == FLY_OK &&
                      link_files(h->config.dir, path, &error) == FLY_OK &&
                      host_write_vms(&h->rival.folder, path, &error) == FLY_OK;

    fly_log_warn("slice.superseded", F_STR("continues_from", "etcd"),
                 F_U64("local_events", h->adoption.folder.seq), F_U64("etcd_events", stored->seq),
                 F_STR("copy", kept ? path : h->config.dir),
                 F_STR("error", kept ? "" : error.text));
}

bool host_adopts(struct host *h)
{
    const struct slice_totals *stored = slice_totals(owner_state(h->owner));

    if (!h->rival.yields && (host_rival_keeps_own(h) || folder_is_later(h, stored))) {
        h->adoption.stored_seq = stored->seq;
        h->rival.seq = h->rival.contends ? stored->seq : 0;
        return false;
    }
    keep_folder(h, stored);
    host_rival_end(h);
    h->adoption.compares = false;
    h->adoption.is_news = true;
    h->together = true;
    return true;
}

enum fly_status host_keep_stored(const struct host *h, struct fly_error *error)
{
    char path[JOURNAL_DIR_MAX];
    enum fly_status status = host_make_aside(h->config.dir, path, error);

    status = status == FLY_OK ? home_write(path, h->moving_term, h->state, error) : status;
    status = status == FLY_OK ? host_write_vms(&h->rival.stored, path, error) : status;
    if (status == FLY_OK) {
        fly_log_warn("slice.superseded", F_STR("continues_from", h->config.dir),
                     F_U64("local_events", h->adoption.folder.seq),
                     F_U64("etcd_events", h->adoption.stored_seq), F_STR("copy", path));
    }
    return status;
}

bool host_take_adoption(struct host *h)
{
    const bool is_news = h->adoption.is_news;

    h->adoption.is_news = false;
    return is_news;
}
