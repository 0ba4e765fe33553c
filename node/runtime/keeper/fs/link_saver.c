#include "node/runtime/keeper/fs/link_saver.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/clock.h"

enum {
    VOLUME_LINKS_CHECK_MS = 1000,
    PAUSE_FACTOR = 10, /* a large file is copied less often */
    PAUSE_MAX_MS = 60000,
    TEXT_SIZE = 256
};

/* `cause` is an errno, or 0. */
static void record_result(const struct volume_links *links, int cause)
{
    char text[TEXT_SIZE];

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

static void on_copied(struct child *child, int status)
{
    struct link_saver *saver = FLY_CONTAINER(child, struct link_saver, copier);
    const int64_t pause_ms = PAUSE_FACTOR * (fly_clock_boot_ms() - saver->copy_began_ms);

    if (saver->phase == LINK_SAVER_WATCHING) {
        if (cause_of(status) != EAGAIN) {
            record_result(&saver->links, cause_of(status));
        }
        loop_set(saver->links.mounts->loop, &saver->check,
                 pause_ms < VOLUME_LINKS_CHECK_MS ? VOLUME_LINKS_CHECK_MS
                 : pause_ms > PAUSE_MAX_MS        ? PAUSE_MAX_MS
                                                  : pause_ms);
    } else if (saver->phase == LINK_SAVER_FINISHING && move_replacements(saver)) {
        saver->finished(saver);
    }
}

static void on_check(struct loop_timer *timer)
{
    struct link_saver *saver = FLY_CONTAINER(timer, struct link_saver, check);

    saver->copy_began_ms = fly_clock_boot_ms();
    saver->copier.ended = on_copied;
    if (!volume_links_have_outdated_copy(&saver->links) ||
        !start_child(&saver->links, &saver->copier, volume_links_update_copies)) {
        loop_set(saver->links.mounts->loop, timer, VOLUME_LINKS_CHECK_MS);
    }
}

static void end_watch(struct link_saver *saver, enum link_saver_phase next)
{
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
        loop_set(saver->links.mounts->loop, &saver->check, VOLUME_LINKS_CHECK_MS);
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
