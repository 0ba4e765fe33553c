#include "node/platform/domains/core/refusal.h"

#include <stdarg.h>
#include <stdio.h>

bool domain_refuse(struct domain_refusal *r, enum fly_status status, const char *hint,
                   const char *format, ...)
{
    va_list arguments;

    r->status = status;
    r->reason = status == FLY_INVALID_ARGUMENT    ? FLY__V1__REASON__REASON_INVALID_SPEC
                : status == FLY_PERMISSION_DENIED ? FLY__V1__REASON__REASON_SCOPE_MISSING
                : status == FLY_ALREADY_EXISTS    ? FLY__V1__REASON__REASON_NAME_TAKEN
                : status == FLY_NOT_FOUND         ? FLY__V1__REASON__REASON_NOT_FOUND
                                                  : FLY__V1__REASON__REASON_NONE;
    r->hint = hint;
    va_start(arguments, format);
    (void)vsnprintf(r->text, sizeof r->text, format, arguments);
    va_end(arguments);
    return false;
}
