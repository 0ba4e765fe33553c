#include "dash/platform/git/messages.h"

#include <inttypes.h>
#include <string.h>

#include "client/lib/output/notice.h"
#include "dash/platform/git/app_url.h"
#include "dash/platform/git/wire.h"
#include "proto/base/text.h"

void push_put_lines(FILE *out, const Fly__V1__Deploy *deploy, struct push_shown *shown)
{
    const uint64_t first = deploy->next_line - deploy->n_lines;

    if (first > shown->next_line) {
        git_put_message(out, "[%" PRIu64 " lines were omitted]", first - shown->next_line);
    }
    for (size_t i = 0; i < deploy->n_lines; i++) {
        const struct progress_notice notice =
            notice_of_line(deploy->lines, deploy->notices, deploy->n_notices, i);
        git_put_message(out, "%s%s%s", notice_label(&notice), notice.text, notice.suffix);
        (void)snprintf(shown->last_line, sizeof shown->last_line, "%s", deploy->lines[i]);
    }
}

void push_put_success(FILE *out, const Fly__V1__Deploy *deploy, const char *app, bool is_local)
{
    json_t *result = json_loads(deploy->result, 0, NULL);
    const json_int_t release = json_integer_value(json_object_get(result, "release"));
    char url[PUSH_LINE_SIZE];

    fly_text_copy(app_url_choose(result, is_local), url, sizeof url, FLY_TEXT_LINE);
    git_put_message(out, "release %lld of %s is live%s%s", (long long)release, app,
                    url[0] != '\0' ? " at " : "", url);
    json_decref(result);
}

void push_put_failure(FILE *out, const Fly__V1__Deploy *deploy, const struct push_shown *shown)
{
    json_t *result = json_loads(deploy->result, 0, NULL);
    const char *hint = json_string_value(json_object_get(json_object_get(result, "error"), "hint"));
    char clean[PUSH_LINE_SIZE];

    if (strstr(shown->last_line, deploy->error) == NULL) {
        git_put_message(out, "error: %s", deploy->error);
    }
    if (hint != NULL && strstr(shown->last_line, hint) == NULL) {
        fly_text_copy(hint, clean, sizeof clean, FLY_TEXT_LINE);
        git_put_message(out, "hint: %s", clean);
    }
    json_decref(result);
}
