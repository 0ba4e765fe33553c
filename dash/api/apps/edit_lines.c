/* edit_lines - the progress of an edit, as lines and as notices. */
#include "client/lib/output/notice.h"
#include "client/lib/output/shape.h"
#include "dash/api/apps/edit_parts.h"

enum { LINES_MAX = 50 };

static void add(struct edit *edit, const char *text, struct progress_notice notice)
{
    json_t *line = shape_text(text);

    if (json_equal(line, json_array_get(edit->said, json_array_size(edit->said) - 1))) {
        json_decref(line);
        return;
    }
    if (json_array_size(edit->said) == LINES_MAX) {
        (void)json_array_remove(edit->said, 0);
        (void)json_array_remove(edit->notices, 0);
    }
    (void)json_array_append_new(edit->said, line);
    (void)json_array_append_new(edit->notices, notice_json(&notice));
}

void edit_say(struct edit *edit, const char *text)
{
    add(edit, text, notice_of_text(NOTICE_LEVEL(INFO), text));
}

void edit_step(struct edit *edit, const char *code, const char *text)
{
    add(edit, text,
        (struct progress_notice){.level = NOTICE_LEVEL(STEP),
                                 .code = code,
                                 .subject = edit->request->name,
                                 .text = text});
}

void edit_say_all(struct edit *edit, json_t *texts)
{
    for (size_t i = 0; i < json_array_size(texts); i++) {
        edit_say(edit, json_string_value(json_array_get(texts, i)));
    }
    json_decref(texts);
}
