#include "node/platform/runtime/keeper/fs/volume_loan.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "node/platform/runtime/keeper/fs/idmap.h"
#include "node/platform/runtime/keeper/fs/volume.h"
#include "proto/base/check.h"

#define BORROWED "borrowed"

enum { CHECK_MS = 1000, MERGE_CHECK_MS = 50, SUCCESSOR_MS = 60000 };

struct kept_directory {
    struct volume_place place;
    size_t entry;
    int lock;          /* of a release command; else -1 */
    int64_t waited_ms; /* since the command ended */
};

static void close_if_open(int fd)
{
    if (fd >= 0) {
        (void)close(fd);
    }
}

static bool take_back(struct kept_directory *kept)
{
    char path[PATH_MAX];
    const int fd = open(volume_beside(kept->place.image, BORROWED, path), O_RDONLY | O_CLOEXEC);
    const bool has_ended = fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0;

    kept->waited_ms = has_ended ? kept->waited_ms + CHECK_MS : 0;
    const bool is_abandoned = has_ended &&
                              (lseek(fd, 0, SEEK_END) == 0 || kept->waited_ms > SUCCESSOR_MS) &&
                              unlink(path) == 0;
    close_if_open(fd);
    return is_abandoned;
}

static void advance_merge(struct volume_loan *loan)
{
    const int ids = idmap_open(loan->vm->ids);
    const int root = open(loan->image_root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct fly_error error;
    const enum fly_status status =
        volume_setup_advance(&loan->setup, loan->vm, &loan->merging->place, root, ids, &error);

    close_if_open(root);
    close_if_open(ids);
    if (status == FLY_ABORTED) {
        return;
    }
    if (status != FLY_OK) {
        output_say(loan->setup.output, error.text);
    }
    volume_setup_cancel(&loan->setup);
    loan->merging = NULL;
}

static void on_check(struct loop_timer *timer)
{
    struct volume_loan *loan = FLY_CONTAINER(timer, struct volume_loan, check);
    const bool was_merging = loan->merging != NULL;

    for (size_t i = 0; i < loan->count && loan->merging == NULL; i++) {
        if (take_back(&loan->list[i])) {
            loan->merging = &loan->list[i];
            volume_setup_repeat_merge(&loan->setup, loan->merging->entry);
        }
    }
    if (loan->merging != NULL && loan->setup.child.pid == 0) {
        advance_merge(loan);
    }
    loop_set(loan->mounts->loop, timer,
             was_merging || loan->merging != NULL ? MERGE_CHECK_MS : CHECK_MS);
}

/* The file is locked before it gets its name. */
static int borrow(const char *image)
{
    char temporary[PATH_MAX];
    char path[PATH_MAX];
    const int fd =
        open(volume_beside(image, BORROWED ".new", temporary), O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0) {
        (void)rename(temporary, volume_beside(image, BORROWED, path));
    }
    return fd;
}

bool volume_loan_borrows(const struct vm *vm)
{
    return json_is_true(json_object_get(json_array_get(vm->volumes, 0), "borrowed"));
}

void volume_loan_begin(struct volume_loan *loan, const struct vm *vm,
                       const struct volume_mounts *mounts, const char *image_root)
{
    /* Compose has no release command. */
    if (loan->list != NULL || json_object_get(vm->json, "service") != NULL) {
        return;
    }
    *loan = (struct volume_loan){
        .vm = vm, .mounts = mounts, .image_root = image_root, .check.due = on_check};
    loan->list = calloc(json_array_size(vm->volumes) + 1, sizeof *loan->list);
    FLY_CHECK(loan->list != NULL);
    volume_setup_init(&loan->setup, mounts->setup.children, mounts->setup.output);
    for (size_t i = 0; i < json_array_size(vm->volumes); i++) {
        const struct volume_place place =
            volume_mounts_place(mounts, json_array_get(vm->volumes, i));
        const bool is_borrowed = json_is_true(json_object_get(place.entry, "borrowed"));
        if (volume_cover_decide(vm, &place) != VOLUME_COVER_MERGE) {
            continue;
        }
        loan->list[loan->count++] =
            (struct kept_directory){place, i, is_borrowed ? borrow(place.image) : -1, 0};
        if (!is_borrowed) {
            loop_set(mounts->loop, &loan->check, 0);
        }
    }
}

void volume_loan_finish(struct volume_loan *loan, bool has_succeeded)
{
    for (size_t i = 0; i < loan->count; i++) {
        struct kept_directory *kept = &loan->list[i];
        if (kept->lock >= 0 && has_succeeded) {
            (void)!ftruncate(kept->lock, 1);
        }
        close_if_open(kept->lock);
        kept->lock = -1;
    }
}

void volume_loan_stop(struct volume_loan *loan)
{
    volume_loan_finish(loan, false);
    loop_unset(&loan->check);
    volume_setup_cancel(&loan->setup);
    free(loan->list);
    *loan = (struct volume_loan){.count = 0};
}
