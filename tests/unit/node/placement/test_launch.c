/*
 * The launch machine, arrow by arrow: DESIGN 4 as scripts of calls wanted, answers given and lost,
 * and time.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "node/placement/core/launch.h"
#include "proto/base/check.h"

enum { HOME = 0x111111, B = 0x222222, C = 0x333333, STEPS_MAX = 28, START_MS = 1000 };

enum op {
    FIN = 0,
    WANT,   /* the next call is `kind` to `to` */
    ASIDE,  /* likewise, off the path */
    QUIET,  /* no call is wanted */
    SAY,    /* answer to the call waited for */
    UNSENT, /* it was certainly not sent */
    LOST,   /* it was sent, its connection broke */
    PAUSE,  /* time up to the machine's next deadline, and a tick */
    LATE,   /* time up to the launch's deadline, and a tick */
    STRAY,  /* an answer to an earlier call arrives */
    ENDS,   /* the launch has ended so */
};

struct step {
    enum op op;
    enum owner_call_kind kind;
    uint32_t to;
    enum owner_code code;
    int earmark;  /* SAY EARMARKED BOUND: which; WANT COMMIT BIND CLOSE DONE: carries it */
    int replaces; /* WANT: carries it as dead */
    enum fly_status status;
    enum launch_end end;
    bool replayed;
    uint32_t silent; /* ENDS: the candidate that said nothing of its room */
    bool second;     /* WANT: in the second region; ENDS: that is where it was tried last */
    bool key_only;   /* WANT: it is asked for more than any slice has */
};

struct scenario {
    const char *what;
    bool cancel;
    bool no_candidates;
    bool second;  /* behind SIN there is NRT, where B may have room */
    bool binpack; /* B is the best slice, then home */
    bool spreads; /* B was drawn, then C; the launch also describes */
    struct step steps[STEPS_MAX];
};

#define CALLS(kind_, to_)                                                                          \
    {                                                                                              \
        .op = WANT, .kind = OWNER_##kind_, .to = to_                                               \
    }
#define CALLS_OF(kind_, to_, earmark_)                                                             \
    {                                                                                              \
        .op = WANT, .kind = OWNER_##kind_, .to = to_, .earmark = earmark_                          \
    }
#define OFF_PATH(kind_, to_, earmark_)                                                             \
    {                                                                                              \
        .op = ASIDE, .kind = OWNER_##kind_, .to = to_, .earmark = earmark_                         \
    }
#define OPENS_OVER(earmark_)                                                                       \
    {                                                                                              \
        .op = WANT, .kind = OWNER_OPEN, .to = HOME, .replaces = earmark_                           \
    }
#define ASKS_KEY                                                                                   \
    {                                                                                              \
        .op = WANT, .kind = OWNER_OPEN, .to = HOME, .key_only = true                               \
    }
#define OPENS_NEXT                                                                                 \
    {                                                                                              \
        .op = WANT, .kind = OWNER_OPEN, .to = HOME, .second = true                                 \
    }
#define SAYS(code_)                                                                                \
    {                                                                                              \
        .op = SAY, .code = OWNER_##code_                                                           \
    }
#define SAYS_OF(code_, earmark_)                                                                   \
    {                                                                                              \
        .op = SAY, .code = OWNER_##code_, .earmark = earmark_                                      \
    }
#define REFUSES(status_)                                                                           \
    {                                                                                              \
        .op = SAY, .code = OWNER_REFUSED, .status = FLY_##status_                                  \
    }
#define OK_WITH(code_)                                                                             \
    {                                                                                              \
        .op = ENDS, .end = LAUNCH_OK, .code = OWNER_##code_                                        \
    }
#define NOT_DONE_BY(code_)                                                                         \
    {                                                                                              \
        .op = ENDS, .end = LAUNCH_NOT_DONE, .code = OWNER_##code_                                  \
    }
#define NOT_DONE_WITHOUT(slice_)                                                                   \
    {                                                                                              \
        .op = ENDS, .end = LAUNCH_NOT_DONE, .code = OWNER_ELSEWHERE, .silent = slice_              \
    }
#define UNKNOWN_AT(code_)                                                                          \
    {                                                                                              \
        .op = ENDS, .end = LAUNCH_UNKNOWN, .code = OWNER_##code_                                   \
    }
#define AGAIN                                                                                      \
    {                                                                                              \
        .op = PAUSE                                                                                \
    }
#define EARMARKED_AT_B CALLS(OPEN, HOME), SAYS(ELSEWHERE), CALLS(EARMARK, B), SAYS_OF(EARMARKED, 1)
#define BOUND_TO_B EARMARKED_AT_B, CALLS_OF(BIND, HOME, 1), SAYS_OF(BOUND, 1)

/* Earmarks: 1, 2 at B, 3 at C. Candidates: home (skipped), B, C. */
static const struct scenario scenarios[] = {
    /* --- the common path --- */
    {"home hosts: one call", .steps = {CALLS(OPEN, HOME), SAYS(VM), OK_WITH(VM)}},
    {"the key has its VM elsewhere: only the id is known",
     .steps = {CALLS(OPEN, HOME), SAYS_OF(VM_ELSEWHERE, 1), OK_WITH(VM_ELSEWHERE)}},
    {"the slice that was drawn gets the VM", .spreads = true,
     .steps = {ASKS_KEY, SAYS(ELSEWHERE), CALLS(EARMARK, B), SAYS_OF(EARMARKED, 1),
               CALLS_OF(BIND, HOME, 1), SAYS_OF(BOUND, 1), CALLS_OF(COMMIT, B, 1), SAYS(VM),
               OFF_PATH(DONE, HOME, 1), OK_WITH(VM)}},
    {"the slice that was drawn is silent: home is next, and then the others", .spreads = true,
     .steps = {ASKS_KEY, SAYS(ELSEWHERE), CALLS(EARMARK, B), AGAIN, CALLS(OPEN, HOME),
               SAYS(ELSEWHERE), CALLS(EARMARK, C), SAYS(ELSEWHERE), NOT_DONE_WITHOUT(B)}},
    {"the slice that was drawn cannot commit: home gets the VM", .spreads = true,
     .steps = {ASKS_KEY, SAYS(ELSEWHERE), CALLS(EARMARK, B), SAYS_OF(EARMARKED, 1),
               CALLS_OF(BIND, HOME, 1), SAYS_OF(BOUND, 1), CALLS_OF(COMMIT, B, 1), SAYS(DEAD),
               OPENS_OVER(1), SAYS(VM), OK_WITH(VM)}},
    {"a retry gets the VM from its owner", .spreads = true,
     .steps = {ASKS_KEY, SAYS_OF(VM_ELSEWHERE, 3), CALLS_OF(CLOSE, C, 3), REFUSES(UNAVAILABLE),
               AGAIN, CALLS_OF(CLOSE, C, 3), SAYS(VM), OK_WITH(VM)}},
    {"a retry gets the id if the VM's owner is silent", .spreads = true,
     .steps = {ASKS_KEY, SAYS_OF(VM_ELSEWHERE, 3), CALLS_OF(CLOSE, C, 3), AGAIN,
               OK_WITH(VM_ELSEWHERE)}},
    {"the key is used with another spec",
     .steps = {CALLS(OPEN, HOME), SAYS(KEY_REUSED), NOT_DONE_BY(KEY_REUSED)}},
    {"the key is too old",
     .steps = {CALLS(OPEN, HOME), SAYS(KEY_EXPIRED), NOT_DONE_BY(KEY_EXPIRED)}},
    {"the key is cancelled", .steps = {CALLS(OPEN, HOME), SAYS(CANCELLED), NOT_DONE_BY(CANCELLED)}},
    {"a refusal that no retry helps ends it",
     .steps = {CALLS(OPEN, HOME), REFUSES(RESOURCE_EXHAUSTED), NOT_DONE_BY(REFUSED)}},
    {"a refusal that a retry may help is asked again",
     .steps = {CALLS(OPEN, HOME),
               REFUSES(UNAVAILABLE),
               {.op = QUIET},
               AGAIN,
               CALLS(OPEN, HOME),
               SAYS(VM),
               OK_WITH(VM)}},
    {"only refusals until the deadline: nothing was done",
     .steps = {CALLS(OPEN, HOME), REFUSES(UNAVAILABLE), {.op = LATE}, NOT_DONE_BY(REFUSED)}},

    /* --- doubt: once an Open with commit left, 4.8 --- */
    {"Open was not sent: again, without doubt",
     .steps = {CALLS(OPEN, HOME), {.op = UNSENT}, {.op = LATE}, NOT_DONE_BY(REFUSED)}},
    {"home certainly cannot be reached: it ends at once, and nothing was done",
     .steps = {CALLS(OPEN, HOME),
               {.op = UNSENT},
               AGAIN,
               CALLS(OPEN, HOME),
               {.op = UNSENT},
               AGAIN,
               CALLS(OPEN, HOME),
               {.op = UNSENT},
               AGAIN,
               CALLS(OPEN, HOME),
               {.op = UNSENT},
               NOT_DONE_BY(REFUSED)}},
    {"an answer in between begins the count anew", .steps = {CALLS(OPEN, HOME),
                                                             {.op = UNSENT},
                                                             AGAIN,
                                                             CALLS(OPEN, HOME),
                                                             {.op = UNSENT},
                                                             AGAIN,
                                                             CALLS(OPEN, HOME),
                                                             {.op = UNSENT},
                                                             AGAIN,
                                                             CALLS(OPEN, HOME),
                                                             REFUSES(UNAVAILABLE),
                                                             AGAIN,
                                                             CALLS(OPEN, HOME),
                                                             {.op = UNSENT},
                                                             AGAIN,
                                                             CALLS(OPEN, HOME),
                                                             SAYS(VM),
                                                             OK_WITH(VM)}},
    {"with a doubt it goes on: the key must be settled", .steps = {CALLS(OPEN, HOME),
                                                                   {.op = LOST},
                                                                   AGAIN,
                                                                   CALLS(OPEN, HOME),
                                                                   {.op = UNSENT},
                                                                   AGAIN,
                                                                   CALLS(OPEN, HOME),
                                                                   {.op = UNSENT},
                                                                   AGAIN,
                                                                   CALLS(OPEN, HOME),
                                                                   {.op = UNSENT},
                                                                   AGAIN,
                                                                   CALLS(OPEN, HOME),
                                                                   {.op = UNSENT},
                                                                   AGAIN,
                                                                   CALLS(OPEN, HOME),
                                                                   SAYS(VM),
                                                                   OK_WITH(VM)}},
    {"Open was lost: again, and UNKNOWN at the deadline",
     .steps = {CALLS(OPEN, HOME),
               {.op = LOST},
               AGAIN,
               CALLS(OPEN, HOME),
               {.op = UNSENT},
               {.op = LATE},
               UNKNOWN_AT(REFUSED)}},
    {"silence counts as lost", .steps = {CALLS(OPEN, HOME), AGAIN, AGAIN, CALLS(OPEN, HOME),
                                         REFUSES(RESOURCE_EXHAUSTED), UNKNOWN_AT(REFUSED)}},
    {"the deadline passes while Open is under way: UNKNOWN",
     .steps = {CALLS(OPEN, HOME), {.op = LATE}, UNKNOWN_AT(REFUSED)}},
    {"home says UNKNOWN: again, and the VM settles it",
     .steps = {CALLS(OPEN, HOME), SAYS(UNKNOWN), AGAIN, CALLS(OPEN, HOME), SAYS(VM), OK_WITH(VM)}},
    {"home says UNKNOWN, then that there is no room: still UNKNOWN", .no_candidates = true,
     .steps = {CALLS(OPEN, HOME), SAYS(UNKNOWN), AGAIN, CALLS(OPEN, HOME), SAYS(ELSEWHERE),
               UNKNOWN_AT(ELSEWHERE)}},
    {"the key is too old by the clock after a lost Open: still UNKNOWN",
     .steps = {CALLS(OPEN, HOME),
               {.op = LOST},
               AGAIN,
               CALLS(OPEN, HOME),
               SAYS(KEY_EXPIRED),
               UNKNOWN_AT(KEY_EXPIRED)}},
    {"BUSY: somebody may get the VM", .steps = {CALLS(OPEN, HOME),
                                                SAYS(BUSY),
                                                AGAIN,
                                                CALLS(OPEN, HOME),
                                                SAYS(BUSY),
                                                {.op = LATE},
                                                UNKNOWN_AT(REFUSED)}},
    {"an answer to an earlier call is not taken for this one's", .steps = {CALLS(OPEN, HOME),
                                                                           {.op = LOST},
                                                                           AGAIN,
                                                                           CALLS(OPEN, HOME),
                                                                           {.op = STRAY},
                                                                           SAYS(VM),
                                                                           OK_WITH(VM)}},
    {"cancelled by somebody settles a lost Open", .steps = {CALLS(OPEN, HOME),
                                                            {.op = LOST},
                                                            AGAIN,
                                                            CALLS(OPEN, HOME),
                                                            SAYS(CANCELLED),
                                                            NOT_DONE_BY(CANCELLED)}},

    /* --- home does not host: 4.5 --- */
    {"Earmark, Bind, Commit, and Done off the path",
     .steps = {BOUND_TO_B, CALLS_OF(COMMIT, B, 1), SAYS(VM), OFF_PATH(DONE, HOME, 1), OK_WITH(VM)}},
    {"no commit before the bind is durable", .steps = {EARMARKED_AT_B,
                                                       CALLS_OF(BIND, HOME, 1),
                                                       {.op = QUIET},
                                                       REFUSES(UNAVAILABLE),
                                                       AGAIN,
                                                       CALLS_OF(BIND, HOME, 1),
                                                       SAYS_OF(BOUND, 1),
                                                       CALLS_OF(COMMIT, B, 1),
                                                       SAYS(VM),
                                                       OFF_PATH(DONE, HOME, 1),
                                                       OK_WITH(VM)}},
    {"no room at B: the next candidate",
     .steps = {CALLS(OPEN, HOME), SAYS(ELSEWHERE), CALLS(EARMARK, B), SAYS(ELSEWHERE),
               CALLS(EARMARK, C), SAYS_OF(EARMARKED, 3), CALLS_OF(BIND, HOME, 3), SAYS_OF(BOUND, 3),
               CALLS_OF(COMMIT, C, 3), SAYS(VM), OFF_PATH(DONE, HOME, 3), OK_WITH(VM)}},
    {"no room anywhere: nothing was done",
     .steps = {CALLS(OPEN, HOME), SAYS(ELSEWHERE), CALLS(EARMARK, B), SAYS(ELSEWHERE),
               CALLS(EARMARK, C), SAYS(ELSEWHERE), NOT_DONE_BY(ELSEWHERE)}},
    {"a lost Earmark is no doubt: an earmark alone becomes nothing; but B was not heard",
     .steps = {CALLS(OPEN, HOME),
               SAYS(ELSEWHERE),
               CALLS(EARMARK, B),
               {.op = LOST},
               CALLS(EARMARK, C),
               SAYS(ELSEWHERE),
               NOT_DONE_WITHOUT(B)}},
    {"nor was C, which cannot be reached", .steps = {CALLS(OPEN, HOME),
                                                     SAYS(ELSEWHERE),
                                                     CALLS(EARMARK, B),
                                                     SAYS(ELSEWHERE),
                                                     CALLS(EARMARK, C),
                                                     {.op = UNSENT},
                                                     NOT_DONE_WITHOUT(C)}},
    {"nor an owner that refuses to speak",
     .steps = {CALLS(OPEN, HOME), SAYS(ELSEWHERE), CALLS(EARMARK, B), REFUSES(UNAVAILABLE),
               CALLS(EARMARK, C), SAYS(ELSEWHERE), NOT_DONE_WITHOUT(B)}},
    {"Earmark finds the VM of an earlier try",
     .steps = {CALLS(OPEN, HOME), SAYS(ELSEWHERE), CALLS(EARMARK, B), SAYS_OF(VM, 1),
               OFF_PATH(DONE, HOME, 1), OK_WITH(VM)}},
    {"Bind finds a VM at home: our earmark is closed",
     .steps = {EARMARKED_AT_B, CALLS_OF(BIND, HOME, 1), SAYS(VM), OFF_PATH(CLOSE, B, 1),
               OK_WITH(VM)}},
    {"Bind is refused for good: our earmark is closed, nothing was done",
     .steps = {EARMARKED_AT_B, CALLS_OF(BIND, HOME, 1), REFUSES(RESOURCE_EXHAUSTED),
               OFF_PATH(CLOSE, B, 1), NOT_DONE_BY(REFUSED)}},
    {"the deadline passes at Bind: UNKNOWN, and our earmark is closed",
     .steps = {EARMARKED_AT_B,
               CALLS_OF(BIND, HOME, 1),
               {.op = LATE},
               OFF_PATH(CLOSE, B, 1),
               UNKNOWN_AT(REFUSED)}},
    {"a lost Bind is asked again and found done", .steps = {EARMARKED_AT_B,
                                                            CALLS_OF(BIND, HOME, 1),
                                                            {.op = LOST},
                                                            AGAIN,
                                                            CALLS_OF(BIND, HOME, 1),
                                                            SAYS_OF(BOUND, 1),
                                                            CALLS_OF(COMMIT, B, 1),
                                                            SAYS(VM),
                                                            OFF_PATH(DONE, HOME, 1),
                                                            OK_WITH(VM)}},
    {"the deadline passes at Commit: UNKNOWN",
     .steps = {BOUND_TO_B, CALLS_OF(COMMIT, B, 1), {.op = LATE}, UNKNOWN_AT(REFUSED)}},
    {"a bound key is in doubt even when Commit was not sent",
     .steps =
         {BOUND_TO_B, CALLS_OF(COMMIT, B, 1), {.op = UNSENT}, {.op = LATE}, UNKNOWN_AT(REFUSED)}},
    {"a lost Commit is asked again and replayed", .steps = {BOUND_TO_B,
                                                            CALLS_OF(COMMIT, B, 1),
                                                            {.op = LOST},
                                                            AGAIN,
                                                            CALLS_OF(COMMIT, B, 1),
                                                            SAYS(VM),
                                                            OFF_PATH(DONE, HOME, 1),
                                                            OK_WITH(VM)}},
    {"our earmark died before Commit: home decides anew",
     .steps = {BOUND_TO_B, CALLS_OF(COMMIT, B, 1), SAYS(DEAD), OPENS_OVER(1), SAYS(VM),
               OK_WITH(VM)}},
    {"and after DEAD no room is an end without doubt",
     .steps = {BOUND_TO_B,
               CALLS_OF(COMMIT, B, 1),
               SAYS(DEAD),
               OPENS_OVER(1),
               SAYS(ELSEWHERE),
               {.op = WANT, .kind = OWNER_EARMARK, .to = B, .replaces = 1},
               SAYS(ELSEWHERE),
               {.op = WANT, .kind = OWNER_EARMARK, .to = C, .replaces = 1},
               SAYS(ELSEWHERE),
               NOT_DONE_BY(ELSEWHERE)}},
    {"Commit is refused for good: Close says what became of the earmark",
     .steps = {BOUND_TO_B, CALLS_OF(COMMIT, B, 1), REFUSES(RESOURCE_EXHAUSTED),
               CALLS_OF(CLOSE, B, 1), SAYS(DEAD), OPENS_OVER(1), SAYS(VM), OK_WITH(VM)}},

    /* --- another try: 4.6 --- */
    {"BOUND to somebody's earmark that became a VM: that VM",
     .steps = {CALLS(OPEN, HOME), SAYS_OF(BOUND, 2), CALLS_OF(CLOSE, B, 2), SAYS(VM),
               OFF_PATH(DONE, HOME, 2), OK_WITH(VM)}},
    {"BOUND to a dead earmark: home may decide again",
     .steps = {CALLS(OPEN, HOME), SAYS_OF(BOUND, 2), CALLS_OF(CLOSE, B, 2), SAYS(DEAD),
               OPENS_OVER(2), SAYS(VM), OK_WITH(VM)}},
    {"B is not reachable: UNKNOWN", .steps = {CALLS(OPEN, HOME),
                                              SAYS_OF(BOUND, 2),
                                              CALLS_OF(CLOSE, B, 2),
                                              {.op = UNSENT},
                                              AGAIN,
                                              CALLS_OF(CLOSE, B, 2),
                                              {.op = LOST},
                                              {.op = LATE},
                                              UNKNOWN_AT(REFUSED)}},
    {"B has forgotten what came of it: the key is over",
     .steps = {CALLS(OPEN, HOME), SAYS_OF(BOUND, 2), CALLS_OF(CLOSE, B, 2), SAYS(KEY_EXPIRED),
               NOT_DONE_BY(KEY_EXPIRED)}},
    {"Bind finds another's earmark: ours is closed, theirs is asked about",
     .steps = {EARMARKED_AT_B, CALLS_OF(BIND, HOME, 1), SAYS_OF(BOUND, 3), OFF_PATH(CLOSE, B, 1),
               CALLS_OF(CLOSE, C, 3), SAYS(VM), OFF_PATH(DONE, HOME, 3), OK_WITH(VM)}},
    {"a second round binds with the proof of the first",
     .steps = {CALLS(OPEN, HOME),
               SAYS_OF(BOUND, 2),
               CALLS_OF(CLOSE, B, 2),
               SAYS(DEAD),
               OPENS_OVER(2),
               SAYS(ELSEWHERE),
               {.op = WANT, .kind = OWNER_EARMARK, .to = B, .replaces = 2},
               SAYS_OF(EARMARKED, 1),
               {.op = WANT, .kind = OWNER_BIND, .to = HOME, .earmark = 1, .replaces = 2},
               SAYS_OF(BOUND, 1),
               {.op = WANT, .kind = OWNER_COMMIT, .to = B, .earmark = 1, .replaces = 2},
               SAYS(VM),
               OFF_PATH(DONE, HOME, 1),
               OK_WITH(VM)}},

    /* --- several regions --- */
    {"no room in the first region: home is asked for the next", .second = true,
     .no_candidates = true,
     .steps = {CALLS(OPEN, HOME),
               SAYS(ELSEWHERE),
               OPENS_NEXT,
               SAYS(VM),
               {.op = ENDS, .end = LAUNCH_OK, .code = OWNER_VM, .second = true}}},
    {"the first with room gets it, wherever the key is at home", .second = true,
     .steps = {EARMARKED_AT_B, CALLS_OF(BIND, HOME, 1), SAYS_OF(BOUND, 1), CALLS_OF(COMMIT, B, 1),
               SAYS(VM), OFF_PATH(DONE, HOME, 1), OK_WITH(VM)}},
    {"neither has room", .second = true, .no_candidates = true,
     .steps = {CALLS(OPEN, HOME),
               SAYS(ELSEWHERE),
               OPENS_NEXT,
               SAYS(ELSEWHERE),
               {.op = WANT, .kind = OWNER_EARMARK, .to = B, .second = true},
               SAYS(ELSEWHERE),
               {.op = ENDS, .end = LAUNCH_NOT_DONE, .code = OWNER_ELSEWHERE, .second = true}}},
    {"an Open that was lost in the first region may still make the VM there", .second = true,
     .no_candidates = true,
     .steps = {CALLS(OPEN, HOME),
               {.op = LOST},
               AGAIN,
               CALLS(OPEN, HOME),
               SAYS(ELSEWHERE),
               OPENS_NEXT,
               SAYS(ELSEWHERE),
               {.op = WANT, .kind = OWNER_EARMARK, .to = B, .second = true},
               SAYS(ELSEWHERE),
               {.op = ENDS, .end = LAUNCH_UNKNOWN, .code = OWNER_ELSEWHERE, .second = true}}},
    {"an earmark of the second region that died: the first one is asked again", .second = true,
     .no_candidates = true,
     .steps = {CALLS(OPEN, HOME),
               SAYS(ELSEWHERE),
               OPENS_NEXT,
               SAYS(ELSEWHERE),
               {.op = WANT, .kind = OWNER_EARMARK, .to = B, .second = true},
               SAYS_OF(EARMARKED, 1),
               {.op = WANT, .kind = OWNER_BIND, .to = HOME, .earmark = 1, .second = true},
               SAYS_OF(BOUND, 1),
               {.op = WANT, .kind = OWNER_COMMIT, .to = B, .earmark = 1, .second = true},
               SAYS(DEAD),
               OPENS_OVER(1),
               SAYS(VM),
               OK_WITH(VM)}},

    /* --- packing --- */
    {"a better slice than home gets it", .binpack = true,
     .steps = {ASKS_KEY, SAYS(ELSEWHERE), CALLS(EARMARK, B), SAYS_OF(EARMARKED, 1),
               CALLS_OF(BIND, HOME, 1), SAYS_OF(BOUND, 1), CALLS_OF(COMMIT, B, 1), SAYS(VM),
               OFF_PATH(DONE, HOME, 1), OK_WITH(VM)}},
    {"and when it has no room after all, home does", .binpack = true,
     .steps = {ASKS_KEY, SAYS(ELSEWHERE), CALLS(EARMARK, B), SAYS(ELSEWHERE), CALLS(OPEN, HOME),
               SAYS(VM), OK_WITH(VM)}},
    {"nobody has room", .binpack = true,
     .steps = {ASKS_KEY, SAYS(ELSEWHERE), CALLS(EARMARK, B), SAYS(ELSEWHERE), CALLS(OPEN, HOME),
               SAYS(ELSEWHERE), NOT_DONE_BY(ELSEWHERE)}},
    {"the key's VM is there", .binpack = true, .steps = {ASKS_KEY, SAYS(VM), OK_WITH(VM)}},

    /* --- cancel --- */
    {"cancel is one call", .cancel = true,
     .steps = {CALLS(CANCEL, HOME), SAYS(CANCELLED), OK_WITH(CANCELLED)}},
    {"cancel finds the VM", .cancel = true, .steps = {CALLS(CANCEL, HOME), SAYS(VM), OK_WITH(VM)}},
    {"cancel of a bound key closes the earmark first", .cancel = true,
     .steps = {CALLS(CANCEL, HOME),
               SAYS_OF(BOUND, 2),
               CALLS_OF(CLOSE, B, 2),
               SAYS(DEAD),
               {.op = WANT, .kind = OWNER_CANCEL, .to = HOME, .replaces = 2},
               SAYS(CANCELLED),
               OK_WITH(CANCELLED)}},
    {"cancel of a bound key may find the VM there", .cancel = true,
     .steps = {CALLS(CANCEL, HOME), SAYS_OF(BOUND, 2), CALLS_OF(CLOSE, B, 2), SAYS(VM),
               OFF_PATH(DONE, HOME, 2), OK_WITH(VM)}},
    {"cancel of a bound key whose earmark is forgotten there is still decided at home",
     .cancel = true,
     .steps = {CALLS(CANCEL, HOME),
               SAYS_OF(BOUND, 2),
               CALLS_OF(CLOSE, B, 2),
               SAYS(KEY_EXPIRED),
               {.op = WANT, .kind = OWNER_CANCEL, .to = HOME, .replaces = 2},
               SAYS(CANCELLED),
               OK_WITH(CANCELLED)}},
    {"cancel of a key that is over is as good as cancelled", .cancel = true,
     .steps = {CALLS(CANCEL, HOME), SAYS(KEY_EXPIRED), OK_WITH(KEY_EXPIRED)}},
    {"a cancel is for its key: it does not give up", .cancel = true,
     .steps = {CALLS(CANCEL, HOME),
               {.op = UNSENT},
               AGAIN,
               CALLS(CANCEL, HOME),
               {.op = UNSENT},
               AGAIN,
               CALLS(CANCEL, HOME),
               {.op = UNSENT},
               AGAIN,
               CALLS(CANCEL, HOME),
               {.op = UNSENT},
               AGAIN,
               CALLS(CANCEL, HOME),
               SAYS(CANCELLED),
               OK_WITH(CANCELLED)}},
    {"cancel that is not answered settled nothing", .cancel = true,
     .steps = {CALLS(CANCEL, HOME), {.op = LOST}, {.op = LATE}, UNKNOWN_AT(REFUSED)}},
};

struct stage {
    const struct scenario *scenario;
    int at;
    struct launch launch;
    int64_t now_ms;
    uint64_t cookie; /* of the last call on the path */
    uint64_t earlier_cookie;
};

static struct earmark_id earmark_of(int earmark)
{
    return (struct earmark_id){.slice = earmark == 0   ? 0
                                        : earmark == 3 ? C
                                                       : B,
                               .term = earmark == 0 ? 0 : 5,
                               .boot = earmark == 0 ? 0 : 6,
                               .counter = (uint64_t)earmark};
}

#define AGREE(condition, text)                                                                     \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fail_msg("%s: step %d: %s", s->scenario->what, s->at, text);                           \
        }                                                                                          \
    } while (0)

static void want(struct stage *s, const struct step *p)
{
    struct launch_call c;
    struct earmark_id earmark = earmark_of(p->earmark);
    struct earmark_id replaces = earmark_of(p->replaces);

    AGREE(launch_next_call(&s->launch, &c), "no call is wanted");
    AGREE(c.call.kind == p->kind, "another kind of call");
    AGREE(c.to == p->to, "a call to another slice");
    AGREE(c.off_path == (p->op == ASIDE), "on or off the path");
    AGREE(p->earmark == 0 || earmark_equal(&c.call.earmark, &earmark), "another earmark");
    AGREE(c.off_path || earmark_equal(&c.call.replaces, &replaces), "another proof of death");
    AGREE(c.call.commit == (c.call.kind == OWNER_OPEN), "Open carries the commit, only Open");
    AGREE(c.call.purpose == (p->key_only ? PURPOSE_KEY : PURPOSE_VM) || c.off_path,
          "another purpose");
    AGREE(c.call.cores == 2 || c.off_path, "another size");
    AGREE(c.call.packing == s->launch.spec.packing || c.off_path, "another packing");
    AGREE(c.off_path || strcmp(c.call.region, p->second ? "NRT" : "SIN") == 0, "another region");
    AGREE(c.call.workload.bytes[0] == 0x77 || c.off_path, "another workload");
    AGREE(strcmp(c.call.subject, "alice") == 0, "another subject");
    if (!c.off_path) {
        s->earlier_cookie = s->cookie;
        s->cookie = c.call.cookie;
    }
}

static void say(struct stage *s, const struct step *p)
{
    struct owner_answer a = {.cookie = s->cookie,
                             .code = p->code,
                             .earmark = earmark_of(p->earmark),
                             .status = p->status,
                             .vm_id = 99,
                             .replayed = p->replayed};

    launch_receive(&s->launch, &a, s->now_ms);
}

static void pass(struct stage *s, int64_t until_ms)
{
    AGREE(until_ms >= s->now_ms && until_ms < INT64_MAX, "no deadline to wait for");
    s->now_ms = until_ms;
    launch_tick(&s->launch, s->now_ms);
}

static void play(struct stage *s, const struct step *p)
{
    const struct launch_result *r = launch_result(&s->launch);
    struct owner_answer stray = {
        .cookie = s->earlier_cookie, .code = OWNER_KEY_REUSED, .kind = OWNER_OPEN};
    struct launch_call c;

    switch (p->op) {
    case WANT:
    case ASIDE:
        want(s, p);
        break;
    case QUIET:
        AGREE(!launch_next_call(&s->launch, &c), "a call is wanted");
        break;
    case SAY:
        say(s, p);
        break;
    case UNSENT:
        launch_not_sent(&s->launch, s->cookie, s->now_ms);
        break;
    case LOST:
        launch_lost(&s->launch, s->cookie, s->now_ms);
        break;
    case PAUSE:
        pass(s, launch_deadline(&s->launch));
        break;
    case LATE:
        pass(s, s->launch.spec.deadline_ms);
        break;
    case STRAY:
        launch_receive(&s->launch, &stray, s->now_ms);
        launch_lost(&s->launch, s->earlier_cookie, s->now_ms);
        break;
    case ENDS:
        AGREE(r->end == p->end, "another end");
        AGREE(r->code == p->code, "another reason");
        AGREE((r->vm_id == 99) == (r->code == OWNER_VM || r->code == OWNER_VM_ELSEWHERE),
              "the VM is told when there is one");
        AGREE(r->has_vm == (r->code == OWNER_VM), "what is known of the VM");
        AGREE(r->end != LAUNCH_NOT_DONE || r->full[r->region].silent == p->silent,
              "who was not heard");
        AGREE((r->region == 1) == p->second, "the region that was tried last");
        AGREE(!launch_next_call(&s->launch, &c), "a call after the end");
        AGREE(launch_deadline(&s->launch) == INT64_MAX, "a deadline after the end");
        break;
    case FIN:
    default:
        FLY_UNREACHABLE();
    }
}

static struct launch_spec spec_of(const struct scenario *scenario)
{
    static const uint8_t random[FLY_KEY_RANDOM_SIZE] = {4};
    struct launch_spec spec = {
        .subject = "alice",
        .asked = "SIN",
        .regions = {{.code = "SIN",
                     .candidates = {HOME, B, C},
                     .candidate_count = scenario->no_candidates ? 1 : 3},
                    {.code = "NRT", .candidates = {B}, .candidate_count = 1}},
        .region_count = scenario->second ? 2 : 1,
        .cores = 2,
        .memory_bytes = 1000000,
        .workload = {{0x77}},
        .root_tag = HOME,
        .cancel = scenario->cancel,
        .deadline_ms = START_MS + 5000};

    if (scenario->spreads) {
        spec.spreads = spec.describes = true;
        spec.regions[0] =
            (struct launch_region){.code = "SIN", .candidates = {B, C}, .candidate_count = 2};
    }
    if (scenario->binpack) {
        spec.packing = PACKING_BINPACK;
        spec.regions[0].candidates[0] = B;
        spec.regions[0].candidates[1] = HOME;
        spec.regions[0].candidate_count = 2;
    }
    key_mint(&spec.key, HOME, 1800000000, random);
    return spec;
}

static void test_scenarios(void **unused)
{
    (void)unused;
    for (size_t i = 0; i < FLY_ARRAY_COUNT(scenarios); i++) {
        struct stage s = {.scenario = &scenarios[i], .now_ms = START_MS};
        struct launch_spec spec = spec_of(s.scenario);
        launch_init(&s.launch, &spec, 1000, 7, s.now_ms);
        for (s.at = 0; s.at < STEPS_MAX && s.scenario->steps[s.at].op != FIN; s.at++) {
            play(&s, &s.scenario->steps[s.at]);
        }
        if (launch_result(&s.launch)->end == LAUNCH_RUNNING) {
            fail_msg("%s: does not end", s.scenario->what);
        }
    }
}

/* Two owners that send it back and forth do not keep it for ever. */
static void test_tries_are_bounded(void **unused)
{
    struct launch_spec spec = spec_of(&scenarios[0]);
    struct launch_call c;
    struct launch l;
    unsigned calls = 0;

    (void)unused;
    launch_init(&l, &spec, 1, 7, START_MS);
    while (launch_next_call(&l, &c)) {
        struct owner_answer a = {.cookie = c.call.cookie, .earmark = earmark_of(2)};
        a.code = c.call.kind == OWNER_CLOSE ? OWNER_DEAD : OWNER_BOUND;
        calls++;
        assert_in_range(calls, 1, LAUNCH_TRIES_MAX);
        launch_receive(&l, &a, START_MS);
    }
    assert_int_equal(calls, LAUNCH_TRIES_MAX);
    assert_int_equal(launch_result(&l)->end, LAUNCH_NOT_DONE);
    assert_int_equal(launch_result(&l)->status, FLY_ABORTED);
}

/* Pauses double up to their bound and never pass the deadline by more than one call. */
static void test_pauses(void **unused)
{
    struct launch_spec spec = spec_of(&scenarios[0]);
    struct launch_call c;
    struct launch l;
    int64_t now_ms = START_MS;
    unsigned calls = 0;

    (void)unused;
    launch_init(&l, &spec, 1, 7, now_ms);
    while (launch_result(&l)->end == LAUNCH_RUNNING) {
        while (launch_next_call(&l, &c)) {
            struct owner_answer a = {
                .cookie = c.call.cookie, .code = OWNER_REFUSED, .status = FLY_UNAVAILABLE};
            calls++;
            launch_receive(&l, &a, now_ms);
        }
        int64_t next_ms = launch_deadline(&l);
        assert_true(next_ms >= now_ms);
        assert_true(next_ms - now_ms <= LAUNCH_PAUSE_MAX_MS);
        now_ms = next_ms;
        launch_tick(&l, now_ms);
    }
    assert_int_equal(now_ms, spec.deadline_ms);
    assert_true(calls > 20);
    assert_int_equal(launch_result(&l)->end, LAUNCH_NOT_DONE);
}

/* Its home settles the key, and only the host that has its volumes has room for it. */
static void test_only_one_host(void **unused)
{
    struct launch_spec spec = spec_of(&scenarios[0]);
    struct launch_call c;
    struct launch l;

    (void)unused;
    spec.only = spec.regions[0].candidates[0] = B;
    spec.regions[0].candidate_count = 1;
    launch_init(&l, &spec, 1, 7, START_MS);
    assert_true(launch_next_call(&l, &c));
    assert_true(c.to == HOME && c.call.purpose == PURPOSE_KEY);
    launch_receive(&l, &(struct owner_answer){.cookie = c.call.cookie, .code = OWNER_ELSEWHERE},
                   START_MS);
    assert_true(launch_next_call(&l, &c));
    assert_true(c.to == B && c.call.purpose == PURPOSE_VM && c.call.cores == spec.cores);
}

/* Its home tells the VM that this key has made, and nobody is asked for a new one. */
static void test_nowhere(void **unused)
{
    struct launch_spec spec = spec_of(&scenarios[0]);
    struct launch_call c;
    struct launch l;

    (void)unused;
    spec.only = LAUNCH_NOWHERE;
    spec.regions[0].candidate_count = 0;
    launch_init(&l, &spec, 1, 7, START_MS);
    assert_true(launch_next_call(&l, &c));
    assert_true(c.to == HOME && c.call.purpose == PURPOSE_KEY);
    launch_receive(&l, &(struct owner_answer){.cookie = c.call.cookie, .code = OWNER_ELSEWHERE},
                   START_MS);
    assert_false(launch_next_call(&l, &c));
    assert_int_equal(launch_result(&l)->end, LAUNCH_NOT_DONE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_scenarios), cmocka_unit_test(test_tries_are_bounded),
        cmocka_unit_test(test_pauses),    cmocka_unit_test(test_only_one_host),
        cmocka_unit_test(test_nowhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
