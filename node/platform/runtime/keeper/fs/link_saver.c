#include "node/platform/runtime/keeper/fs/link_saver.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/link_conflicts.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    VOLUME_LINKS_CHECK_MS = 1000,
    PAUSE_FACTOR = 10, /* a large file is copied less often */
    PAUSE_MAX_MS = 60000,
    BURST_MS = 5000, /* of pauses that occasional saves may skip */
    SAVE_MS = 10,    /* from a save to its check */
    TEXT_SIZE = 256
};

static void report_conflicts(const struct volume_links *links)
{
    for (struct volume_link link = {0}; volume_links_next(links->vm, &link);) {
        const int volume = link.file_index == 1 ? volume_links_open_volume(links, &link) : -1;
        if (volume >= 0) {
            link_conflicts_report(links, &link, volume);
            (void)close(volume);
        }
    }
}

/* `cause` is an errno, or 0. */
static void record_result(const struct volume_links *links, int cause)
{
    char text[TEXT_SIZE];

    report_conflicts(links);
    if (cause == 0) {
        (void)unlink(VOLUME_LINKS_FAILED);
    } else if (mknod(VOLUME_LINKS_FAILED, S_IFREG | 0600, 0) == 0) {
        (void)snprintf(text, sizeof text, "cannot copy a kept file into its volume: %s",
                       strerror(cause));
        output_say(links->mounts->setup.output, text);
    }
}

static int cause_of(int status)
{
    return WIFEXITED(status) ? WEXITSTATUS(status) : EINTR;
}

static bool start_child(const struct volume_links *links, struct child *child,
                        int (*work)(const struct volume_links *links))
{
    const pid_t pid = fork();

    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void)close_range(STDERR_FILENO + 1, ~0U, 0);
        _exit(work(links));
    }
    return child_adopt(links->mounts->setup.children, child, pid);
}

static void on_moved(struct child *child, int status)
{
    struct link_saver *saver = FLY_CONTAINER(child, struct link_saver, mover);

    record_result(&saver->links, cause_of(status));
    if (saver->phase == LINK_SAVER_FINISHING) {
        saver->phase = LINK_SAVER_IDLE;
        saver->finished(saver);
    }
}

/* False: a child has begun it. If no child can start, waiting is better than losing the files. */
static bool move_replacements(struct link_saver *saver)
{
    const struct volume_links *links = &saver->links;

    saver->mover.ended = on_moved;
    if ((volume_links_have_outdated_copy(links) || volume_links_have_deleted_marker(links)) &&
        start_child(links, &saver->mover, volume_links_move_replacements)) {
        return false;
    }
    record_result(links, volume_links_move_replacements(links));
    saver->phase = LINK_SAVER_IDLE;
    return true;
}

static void check_soon(struct link_saver *saver)
{
    const int64_t pause_ms = saver->rested_ms - BURST_MS - fly_clock_boot_ms();

    loop_set(saver->links.mounts->loop, &saver->check, pause_ms > SAVE_MS ? pause_ms : SAVE_MS);
}

static void add_pause(struct link_saver *saver, bool has_failed)
{
    const int64_t now_ms = fly_clock_boot_ms();
    const int64_t rested_ms = (saver->rested_ms > now_ms ? saver->rested_ms : now_ms) +
                              PAUSE_FACTOR * (now_ms - saver->copy_began_ms + 1) +
                              (has_failed ? VOLUME_LINKS_CHECK_MS : 0);

    saver->rested_ms = rested_ms < now_ms + PAUSE_MAX_MS ? rested_ms : now_ms + PAUSE_MAX_MS;
}

static void on_saved(struct loop_watch *watch, uint32_t events)
{
    struct link_saver *saver = FLY_CONTAINER(watch, struct link_saver, saves);
    char ignored[PATH_MAX];

    (void)events;
    if (read(watch->fd, ignored, sizeof ignored) > 0 && saver->copier.pid == 0) {
        check_soon(saver);
    }
}

static void on_copied(struct child *child, int status)
{
    struct link_saver *saver = FLY_CONTAINER(child, struct link_saver, copier);

    if (saver->phase == LINK_SAVER_WATCHING) {
        if (cause_of(status) != EAGAIN) {
            record_result(&saver->links, cause_of(status));
        }
        add_pause(saver, cause_of(status) != 0 && cause_of(status) != EAGAIN);
        check_soon(saver);
    } else if (saver->phase == LINK_SAVER_FINISHING && move_replacements(saver)) {
        saver->finished(saver);
    }
}

static void on_check(struct loop_timer *timer)
{
    struct link_saver *saver = FLY_CONTAINER(timer, struct link_saver, check);

    if (saver->saves.fd >= 0) {
        volume_links_watch(&saver->links, saver->saves.fd);
    }
    report_conflicts(&saver->links);
    saver->copy_began_ms = fly_clock_boot_ms();
    saver->copier.ended = on_copied;
    if (!volume_links_have_outdated_copy(&saver->links) ||
        !start_child(&saver->links, &saver->copier, volume_links_update_copies)) {
        loop_set(saver->links.mounts->loop, timer, VOLUME_LINKS_CHECK_MS);
    }
}

static void end_watch(struct link_saver *saver, enum link_saver_phase next)
{
    if (saver->phase == LINK_SAVER_WATCHING) {
        loop_close(saver->links.mounts->loop, &saver->saves);
    }
    saver->phase = next;
    loop_unset(&saver->check);
    if (saver->copier.pid != 0) {
        (void)kill(saver->copier.pid, SIGKILL);
    }
}

bool link_saver_rest(struct link_saver *saver)
{
    if (saver->phase == LINK_SAVER_WATCHING) {
        end_watch(saver, LINK_SAVER_IDLE);
    }
    return saver->copier.pid == 0 && saver->mover.pid == 0;
}

bool link_saver_recover(struct link_saver *saver)
{
    if (saver->phase == LINK_SAVER_RECOVERING) { /* a failed copy does not prevent the start */
        saver->phase = LINK_SAVER_IDLE;
        return true;
    }
    saver->phase = LINK_SAVER_RECOVERING;
    return move_replacements(saver);
}

void link_saver_watch(struct link_saver *saver)
{
    struct volume_link link = {0};

    if (saver->links.vm != NULL && saver->phase == LINK_SAVER_IDLE &&
        volume_links_next(saver->links.vm, &link)) {
        saver->phase = LINK_SAVER_WATCHING;
        saver->check.due = on_check;
        saver->saves = (struct loop_watch){.fd = -1, .ready = on_saved};
        const int inotify = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
        if (inotify >= 0) {
            (void)loop_watch(saver->links.mounts->loop, &saver->saves, inotify, EPOLLIN);
        }
        check_soon(saver);
    }
}

bool link_saver_finish(struct link_saver *saver)
{
    if (saver->phase != LINK_SAVER_WATCHING) {
        return true;
    }
    end_watch(saver, LINK_SAVER_FINISHING);
    return saver->copier.pid == 0 && move_replacements(saver);
}

static void await_child(struct child *child)
{
    int status = 0;

    if (child->pid != 0) {
        (void)waitpid(child->pid, &status, 0);
        fly_list_drop(&child->link);
        child->pid = 0;
        child->ended(child, status);
    }
}

void link_saver_stop(struct link_saver *saver)
{
    end_watch(saver, LINK_SAVER_IDLE);
    await_child(&saver->copier);
    await_child(&saver->mover);
}
