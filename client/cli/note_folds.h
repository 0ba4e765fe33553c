/* note_folds - shows the notes that need no action as one line for each file. */
#ifndef FLY_CLIENT_CLI_NOTE_FOLDS_H
#define FLY_CLIENT_CLI_NOTE_FOLDS_H

#include <jansson.h>

struct command;

#define FOLD_IGNORED "ignored"

/* What stands for a note in its file's line, as in "compose.yaml: ignored: expose, labels". */
struct note_fold {
    const char *file;
    const char *effect;
    const char *name;
};

/* Marks `note`, which may be NULL, in the object `folds`. */
static inline void note_folds_add(json_t *folds, const char *note, struct note_fold fold)
{
    (void)json_object_set_new(folds, note, json_pack("[sss]", fold.file, fold.effect, fold.name));
}

/* Returns the lines to show for the array `notes`, which the caller frees. A file's only marked
 * note stays whole. `folds` may be NULL. */
json_t *note_folds_apply(const json_t *folds, const json_t *notes);
/* Prints those lines on stderr, or the whole notes if the user has given --json. */
void note_folds_say(const json_t *folds, const json_t *notes, const struct command *command);

#endif
