#include "node/platform/jobs/work_store.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/check.h"
#include "proto/base/file.h"
#include "proto/base/id.h"
#include "proto/base/log.h"

enum { DIR_SIZE = 300, NAME_SIZE = 2 * WORK_DIGEST_SIZE + 1 };

struct work_store {
    char dir[DIR_SIZE];
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t more;
    struct fly_list waiting;
    struct fly_list ended;
    bool stopping;
    uint32_t busy; /* the loop's */
};

void store_task_free(struct store_task *task)
{
    free(task->data);
    free(task->used);
    free(task);
}

static bool write_file(int dir, const char *name, const uint8_t *data, size_t size)
{
    char beside[NAME_SIZE + 4];
    const struct fly_replacement how = {
        .temporary = beside, .mode = 0600, .durability = FILE_SYNC_ALL};

    (void)snprintf(beside, sizeof beside, "%s.new", name);
    return fly_file_replace(dir, name, data, size, &how);
}

static void name_of(const uint8_t ref[static WORK_REF_SIZE], char out[static NAME_SIZE])
{
    fly_hex_encode(ref, WORK_DIGEST_SIZE, out);
}

static bool keep(int dir, struct store_task *t)
{
    char name[NAME_SIZE];

    (void)crypto_generichash(t->ref, WORK_DIGEST_SIZE, t->data, t->size, NULL, 0);
    fly_store_u32(t->ref + WORK_DIGEST_SIZE, (uint32_t)t->size);
    name_of(t->ref, name);
    /* one that is there already counts as new, or it might be cleaned away under the job */
    return utimensat(dir, name, NULL, 0) == 0 || write_file(dir, name, t->data, t->size);
}

static bool fetch(int dir, struct store_task *t)
{
    const size_t size = fly_load_u32(t->ref + WORK_DIGEST_SIZE);
    uint8_t digest[WORK_DIGEST_SIZE];
    char name[NAME_SIZE];

    name_of(t->ref, name);
    t->data = size <= WORK_DATA_MAX ? fly_file_load(dir, name, FILE_FOLLOW, size, &t->size) : NULL;
    if (t->data == NULL) {
        return false;
    }
    (void)crypto_generichash(digest, sizeof digest, t->data, t->size, NULL, 0);
    return t->size == size && memcmp(digest, t->ref, sizeof digest) == 0;
}

static int by_bytes(const void *a, const void *b)
{
    return memcmp(a, b, WORK_DIGEST_SIZE);
}

static bool is_used(const struct store_task *t, const uint8_t digest[static WORK_DIGEST_SIZE])
{
    return t->used_count > 0 &&
           bsearch(digest, t->used, t->used_count, WORK_REF_SIZE, by_bytes) != NULL;
}

/* One that was found unused has the time 0. */
static void look_at(int dir, const char *name, bool used, int64_t older_than_s)
{
    static const struct timespec zero[2] = {{0}, {0}};
    struct stat about;

    if (fstatat(dir, name, &about, 0) != 0) {
        return;
    }
    if (used && about.st_mtime == 0) {
        (void)utimensat(dir, name, NULL, 0);
    } else if (!used && about.st_mtime == 0) {
        (void)unlinkat(dir, name, 0);
    } else if (!used && about.st_mtime < older_than_s) {
        (void)utimensat(dir, name, zero, 0);
    }
}

static void find_missing(int dir, struct store_task *t)
{
    char name[NAME_SIZE];

    t->data = malloc((size_t)WORK_MISSING_MAX * WORK_REF_SIZE);
    FLY_CHECK(t->data != NULL);
    for (size_t i = 0; i < t->used_count && t->size < WORK_MISSING_MAX * WORK_REF_SIZE; i++) {
        name_of(t->used[i], name);
        if ((i == 0 || by_bytes(t->used[i - 1], t->used[i]) != 0) &&
            faccessat(dir, name, F_OK, 0) != 0) {
            memcpy(t->data + t->size, t->used[i], WORK_REF_SIZE);
            t->size += WORK_REF_SIZE;
        }
    }
}

static bool clean(int dir, struct store_task *t)
{
    const int copy = dup(dir);
    DIR *list = copy >= 0 ? fdopendir(copy) : NULL;
    uint8_t digest[WORK_REF_SIZE];

    for (const struct dirent *e = list != NULL ? readdir(list) : NULL; e != NULL;
         e = readdir(list)) {
        if (!fly_hex_decode(e->d_name, strlen(e->d_name), digest, WORK_DIGEST_SIZE)) {
            if (strstr(e->d_name, ".new") != NULL) {
                look_at(dir, e->d_name, false, t->older_than_s);
            }
        } else if (by_bytes(t->from, digest) <= 0 && by_bytes(digest, t->to) < 0) {
            look_at(dir, e->d_name, is_used(t, digest), t->older_than_s);
        }
    }
    if (list != NULL) {
        (void)closedir(list);
    }
    find_missing(dir, t);
    return true;
}

/* Made if it is not there, and then on the disk. */
static int open_folder(int in, const char *name)
{
    if (mkdirat(in, name, 0700) == 0 && fsync(in) != 0) {
        return -1;
    }
    return openat(in, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static int folder_of(const struct work_store *s, uint32_t slice)
{
    char name[16];
    const int state = open(s->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int work = state >= 0 ? open_folder(state, "work") : -1;

    (void)snprintf(name, sizeof name, "%06x", slice);
    const int dir = work >= 0 ? open_folder(work, name) : -1;
    if (work >= 0) {
        (void)close(work);
    }
    if (state >= 0) {
        (void)close(state);
    }
    return dir;
}

static void do_task(struct work_store *s, struct store_task *t)
{
    const int dir = folder_of(s, t->slice);

    t->ok = dir >= 0 && (t->what == STORE_WRITE  ? keep(dir, t)
                         : t->what == STORE_READ ? fetch(dir, t)
                                                 : clean(dir, t));
    if (!t->ok && t->what == STORE_WRITE) {
        fly_log_warn("work.not_stored", F_STR("dir", s->dir), F_STR("error", strerror(errno)));
    }
    if (dir >= 0) {
        (void)close(dir);
    }
}

static void *run(void *user)
{
    struct work_store *s = user;

    (void)pthread_mutex_lock(&s->lock);
    while (!s->stopping) {
        if (fly_list_empty(&s->waiting)) {
            (void)pthread_cond_wait(&s->more, &s->lock);
            continue;
        }
        struct store_task *t = FLY_CONTAINER(s->waiting.next, struct store_task, link);
        fly_list_drop(&t->link);
        (void)pthread_mutex_unlock(&s->lock);
        do_task(s, t);
        (void)pthread_mutex_lock(&s->lock);
        fly_list_append(&s->ended, &t->link);
    }
    (void)pthread_mutex_unlock(&s->lock);
    return NULL;
}

bool work_store_there(const char *dir)
{
    char path[DIR_SIZE + 16];

    (void)snprintf(path, sizeof path, "%s/work", dir);
    return access(path, F_OK) == 0;
}

struct work_store *work_store_create(const char *dir)
{
    struct work_store *s = calloc(1, sizeof *s);

    FLY_CHECK(s != NULL);
    (void)snprintf(s->dir, sizeof s->dir, "%s", dir);
    fly_list_init(&s->waiting);
    fly_list_init(&s->ended);
    FLY_CHECK(pthread_mutex_init(&s->lock, NULL) == 0 && pthread_cond_init(&s->more, NULL) == 0 &&
              pthread_create(&s->thread, NULL, run, s) == 0);
    return s;
}

void work_store_destroy(struct work_store *s)
{
    if (s == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&s->lock);
    s->stopping = true;
    (void)pthread_cond_signal(&s->more);
    (void)pthread_mutex_unlock(&s->lock);
    (void)pthread_join(s->thread, NULL);
    struct fly_list *lists[] = {&s->waiting, &s->ended};
    for (size_t i = 0; i < 2; i++) {
        while (!fly_list_empty(lists[i])) {
            struct store_task *t = FLY_CONTAINER(lists[i]->next, struct store_task, link);
            fly_list_drop(&t->link);
            free(t->user);
            store_task_free(t);
        }
    }
    (void)pthread_mutex_destroy(&s->lock);
    (void)pthread_cond_destroy(&s->more);
    free(s);
}

bool work_store_begin(struct work_store *s, struct store_task *task)
{
    if (s->busy >= WORK_STORE_MAX) {
        return false;
    }
    s->busy++;
    (void)pthread_mutex_lock(&s->lock);
    fly_list_append(&s->waiting, &task->link);
    (void)pthread_cond_signal(&s->more);
    (void)pthread_mutex_unlock(&s->lock);
    return true;
}

struct store_task *work_store_next(struct work_store *s)
{
    struct store_task *t = NULL;

    if (s->busy == 0) {
        return NULL;
    }
    (void)pthread_mutex_lock(&s->lock);
    if (!fly_list_empty(&s->ended)) {
        t = FLY_CONTAINER(s->ended.next, struct store_task, link);
        fly_list_drop(&t->link);
        s->busy--;
    }
    (void)pthread_mutex_unlock(&s->lock);
    return t;
}

uint32_t work_store_busy(const struct work_store *s)
{
    return s->busy;
}
