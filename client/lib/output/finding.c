#include "client/lib/output/finding.h"

#include <ctype.h>

#include "client/lib/output/action.h"
#include "client/lib/output/shape.h"
#include "client/lib/output/text.h"

enum { CODE_SIZE = 40, TEXT_SIZE = 2048 };

enum harm {
    HARM_OUTAGE,   /* an app or the cluster does not serve */
    HARM_DEGRADED, /* a part has failed */
    HARM_RISK,     /* everything works, but time or one fault can cause a loss or an exposure */
    HARM_MINOR,
    HARM_NONE,
};

static const char *const harms[] = {[HARM_OUTAGE] = "outage",
                                    [HARM_DEGRADED] = "degraded",
                                    [HARM_RISK] = "risk",
                                    [HARM_MINOR] = "minor",
                                    [HARM_NONE] = "none"};

static const struct {
    const char *name;  /* in JSON */
    const char *label; /* in a terminal */
} levels[] = {[FINDING_LEVEL_PROBLEM] = {"problem", "WRONG"},
              [FINDING_LEVEL_WARNING] = {"warning", "warn"},
              [FINDING_LEVEL_OK] = {"ok", "ok"}};

static const struct row {
    char code[CODE_SIZE];
    enum harm harm;
    enum finding_level level;
    const char *about;
    const char *subject_kind;
    const char *action;
} rows[] = {
#define FINDING(code, harm, level, ...) {#code, HARM_##harm, FINDING_LEVEL_##level, __VA_ARGS__},
#include "client/lib/output/finding_rows.h"
#undef FINDING
};

enum finding_level finding_level(enum finding_code code)
{
    return rows[code].level;
}

int finding_compare(enum finding_code a, enum finding_code b)
{
    return rows[a].harm != rows[b].harm ? (int)rows[a].harm - (int)rows[b].harm
                                        : (int)rows[a].level - (int)rows[b].level;
}

static const char *text_or(const char *text, const char *otherwise)
{
    return text != NULL ? text : otherwise;
}

static const char *with_hint(const struct finding *f, char out[static TEXT_SIZE])
{
    (void)snprintf(out, TEXT_SIZE, "%s%s", f->summary, text_or(f->hint, ""));
    return out;
}

/* The fields `ok` and `warning` follow from the level. */
json_t *finding_json(const struct finding *f)
{
    const struct row *row = &rows[f->code];
    json_t *subject = f->subject != NULL ? json_pack("{s:s,s:o}", "kind", row->subject_kind, "name",
                                                     shape_text(f->subject))
                                         : NULL;
    char code[CODE_SIZE];
    char what[TEXT_SIZE];

    for (size_t i = 0; i < sizeof code; i++) {
        code[i] = (char)tolower((unsigned char)row->code[i]);
    }
    return json_pack(
        "{s:s,s:s,s:b,s:o,s:o?,s:o*,s:s,s:s,s:o?,s:o,s:o}", "about", text_or(f->about, row->about),
        "level", levels[row->level].name, "ok", row->level != FINDING_LEVEL_PROBLEM, "what",
        shape_text(with_hint(f, what)), "mend", f->fix != NULL ? shape_text(f->fix) : NULL,
        "warning", row->level == FINDING_LEVEL_WARNING ? json_true() : NULL, "code", code, "harm",
        harms[row->harm], "subject", subject, "summary", shape_text(f->summary), "action",
        action_json(text_or(f->action, row->action), text_or(f->target, f->subject)));
}

void finding_print(FILE *out, const struct finding *f)
{
    const struct row *row = &rows[f->code];
    char what[TEXT_SIZE];
    char clean[TEXT_SIZE];

    text_clean(with_hint(f, what), clean, sizeof clean);
    const int indent =
        fprintf(out, "%-5s  %-12s  ", levels[row->level].label, text_or(f->about, row->about));
    text_put_wrapped(clean, indent > 0 ? (size_t)indent : 0, text_terminal_width(out), out);
    if (f->fix != NULL) { /* on one line, because users copy it */
        text_clean(f->fix, clean, sizeof clean);
        (void)fprintf(out, "       %-12s  %s\n", "", clean);
    }
}
