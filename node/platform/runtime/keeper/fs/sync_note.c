#include "node/platform/runtime/keeper/fs/sync_note.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

/* Removes the last component from the path, and returns that component. */
static const char *cut_component(char *path)
{
    char *slash = strrchr(path, '/');

    if (slash == NULL) {
        return "";
    }
    *slash = '\0';
    return slash + 1;
}

void sync_note_begin(struct sync_note *note, const char *image)
{
    char state[PATH_MAX];
    char path[PATH_MAX + sizeof SYNC_NOTES];
    char hidden[16];

    *note = (struct sync_note){.directory = -1, .lock = -1};
    (void)snprintf(state, sizeof state, "%s", image);
    (void)cut_component(state);
    const char *volume = cut_component(state);
    const char *owner = cut_component(state);
    if (strcmp(cut_component(state), "volumes") != 0) {
        return;
    }
    (void)snprintf(note->name, sizeof note->name, "%.100s %.100s %d", owner, volume, getpid());
    (void)snprintf(hidden, sizeof hidden, ".%d", getpid());
    (void)snprintf(path, sizeof path, "%s/" SYNC_NOTES, state);
    (void)mkdir(path, 0700);
    note->directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (note->directory < 0) {
        return;
    }
    /* The agent must not see the note before it is locked. */
    note->lock = openat(note->directory, hidden, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (note->lock >= 0 && flock(note->lock, LOCK_EX | LOCK_NB) == 0) {
        (void)renameat(note->directory, hidden, note->directory, note->name);
    }
}

void sync_note_end(struct sync_note *note, bool synced)
{
    char failed[sizeof note->name + 2];

    if (note->directory < 0) {
        return;
    }
    if (synced) {
        (void)unlinkat(note->directory, note->name, 0);
    } else { /* the next sync of this process must not remove the note */
        (void)snprintf(failed, sizeof failed, "%.*s 0",
                       (int)(strrchr(note->name, ' ') - note->name), note->name);
        (void)renameat(note->directory, note->name, note->directory, failed);
    }
    (void)fsync(note->directory);
    (void)close(note->directory);
    if (note->lock >= 0) {
        (void)close(note->lock);
    }
}
