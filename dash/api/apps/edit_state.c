/* edit_state - what the server asks of an edit between its steps. */
#include "dash/api/apps/edit_parts.h"
#include "dash/api/apps/progress.h"

void edit_cancel(struct edit *edit)
{
    edit->cancelled = true;
}

bool edit_is_decided(const struct edit *edit)
{
    return edit->ended_ms != 0 || edit->step == STEP_WATCH || edit->step == STEP_TRASH ||
           edit->step == STEP_FOLLOW || edit->step == STEP_DATABASES ||
           json_array_size(edit->said) > 0;
}

const char *edit_id(const struct edit *edit)
{
    return edit->id;
}

const char *edit_subject(const struct edit *edit)
{
    return edit->subject;
}

int64_t edit_ended_ms(const struct edit *edit)
{
    return edit->ended_ms;
}

json_t *edit_progress(const struct edit *edit)
{
    return progress_json(edit->id, edit->state, edit->exit_code, json_incref(edit->said),
                         json_incref(edit->notices),
                         edit->ended_ms != 0 ? json_incref(edit->result) : NULL);
}
