#include "client/cli/note_folds.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/command.h"
#include "client/cli/say.h"
#include "client/lib/advice.h"
#include "proto/base/check.h"

/* Further names begin another line, because a longer message would be cut. */
enum { NAMES_BYTES_MAX = 700 };

static bool find(const json_t *folds, const json_t *note, struct note_fold *out)
{
    return json_unpack(json_object_get(folds, json_string_value(note)), "[sss]", &out->file,
                       &out->effect, &out->name) == 0;
}

/* `effects` has an object for each effect, whose keys are the names. */
static json_t *describe(const char *file, json_t *effects)
{
    char *text = NULL;
    size_t size = 0;
    FILE *out = open_memstream(&text, &size);
    const char *before = ":";
    const char *effect = NULL;
    json_t *names = NULL;

    FLY_CHECK(out != NULL);
    (void)fputs(file, out);
    json_object_foreach(effects, effect, names)
    {
        const char *name = NULL;
        const json_t *unused = NULL;
        (void)fprintf(out, "%s %s", before, effect);
        before = ":";
        json_object_foreach(names, name, unused)
        {
            (void)fprintf(out, "%s %s", before, name);
            before = ",";
        }
        before = ";";
    }
    (void)fputs(advice_has_command_line() ? " (--json has the details)" : "", out);
    FLY_CHECK(fclose(out) == 0);
    json_t *line = json_string(text);
    free(text);
    return line;
}

/* Replaces lines[first], and the later marked notes of its file, with one line. */
static void fold_file(const json_t *folds, json_t *lines, size_t first, const char *file)
{
    const size_t count = json_array_size(lines);
    json_t *effects = json_object();
    struct note_fold fold;
    size_t bytes = 0;

    for (size_t i = first; i < json_array_size(lines) && bytes < NAMES_BYTES_MAX; i++) {
        if (!find(folds, json_array_get(lines, i), &fold) || strcmp(fold.file, file) != 0) {
            continue;
        }
        if (json_object_get(effects, fold.effect) == NULL) {
            (void)json_object_set_new(effects, fold.effect, json_object());
        }
        json_t *names = json_object_get(effects, fold.effect);
        if (json_object_get(names, fold.name) == NULL) {
            (void)json_object_set_new(names, fold.name, json_true());
            bytes += strlen(", ") + strlen(fold.name);
        }
        if (i > first) {
            (void)json_array_remove(lines, i--);
        }
    }
    if (json_array_size(lines) < count) {
        (void)json_array_set_new(lines, first, describe(file, effects));
    }
    json_decref(effects);
}

json_t *note_folds_apply(const json_t *folds, const json_t *notes)
{
    json_t *lines = json_deep_copy(notes);
    struct note_fold fold;

    for (size_t i = 0; i < json_array_size(lines); i++) {
        if (find(folds, json_array_get(lines, i), &fold)) {
            fold_file(folds, lines, i, fold.file);
        }
    }
    return lines;
}

void note_folds_say(const json_t *folds, const json_t *notes, const struct command *command)
{
    const bool wants_details = command->json && advice_has_command_line();
    json_t *lines = note_folds_apply(wants_details ? NULL : folds, notes);

    for (size_t i = 0; i < json_array_size(lines); i++) {
        command_note(command, "%s", json_string_value(json_array_get(lines, i)));
    }
    json_decref(lines);
}
