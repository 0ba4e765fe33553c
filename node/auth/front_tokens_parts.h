/*
 * front_tokens_parts - what the front_tokens*.c share. Nobody else includes it.
 */
#ifndef FLY_NODE_AUTH_FRONT_TOKENS_PARTS_H
#define FLY_NODE_AUTH_FRONT_TOKENS_PARTS_H

#include "node/server/handler.h"
#include "node/statedir/late_file.h"

enum {
    TOKEN_PUSHES_MAX = 256, /* that are remembered for members which do not answer now */
    TOKEN_WAITING_MAX = 64,
    TOKEN_PUSH_NOTES_MAX = 64,
    TOKEN_ASK_MS = 3000,      /* the next node, whether both know the same */
    TOKEN_UNHEARD_MS = 15000, /* longer than that is long */
};

#define BOOK_FILE "tokens" /* in the state folder */

struct token_member {
    struct node_id id;
    uint64_t has; /* all pushes up to this number */
    bool asking;
    int64_t again_ms;
};

struct token_waiting {
    struct rpc_call *call; /* NULL: free */
    uint64_t version;
    int64_t until_ms;
};

struct front_tokens {
    struct token_book *book;
    struct late_file *file;
    uint64_t handed; /* version that the file was given */
    struct token_note pushes[TOKEN_PUSHES_MAX];
    uint64_t push_count;          /* in all; the latest TOKEN_PUSHES_MAX are there */
    struct token_member *members; /* DIRECTORY_MEMBERS_MAX, made with the first push */
    uint32_t member_count;
    uint32_t member_next; /* where the next search begins */
    struct token_waiting waiting[TOKEN_WAITING_MAX];
    uint32_t waiting_count;
    int64_t ask_ms;
    int64_t heard_ms; /* boot */
    int64_t expire_ms;
    int64_t passed_ms; /* the date that had certainly passed at the last expiry */
    int64_t due_ms;
    bool unheard;  /* and that was said */
    bool alone;    /* when it was time to ask, there was nobody */
    bool compared; /* with another node's book, since the start */
};

struct note_message {
    Fly__V1__TokenNote pb;
    char scope[TOKEN_SCOPES_TEXT_SIZE];
};

/* front_tokens_file.c. Borrows the note. */
void token_note_fill(struct note_message *m, const struct token_note *note);
/* False: it makes no sense. No clock judges its times, because any clock may be wrong. */
bool token_note_read(const Fly__V1__TokenNote *pb, struct token_note *out);
/* All notes, as the members of a message: both are the caller's to free. */
Fly__V1__TokenNote **token_notes_all(const struct token_book *book, struct note_message **out);
void token_notes_load(struct token_book *book, const struct folder *folder);
/* If something changed. */
void token_notes_save(struct front_tokens *t);

/* front_tokens_push.c. Puts a note in, and tells the others if it is new. False: the book is full.
 */
bool token_note_down(struct front_tokens *t, const struct token_note *note);
/* What others lack, and the next one's book. */
void token_notes_turn(struct front *f, int64_t now_ms);
/* Somebody has come while this node was alone: then the turn does not wait for its time. */
bool token_notes_company(const struct front *f);
/* Another node's TokenNotes. */
front_handler token_notes_take;
/* There is another node that could tell what was revoked. */
bool token_notes_others(const struct front *f);
/* Since when no other node was heard; 0: there is none. */
int64_t token_unheard_ms(const struct front *f, int64_t now_ms);

struct invite;
/* For the list of open invites. `used_ms`: 0 for a new one. */
void front_invite_note(struct front *f, const struct invite *invite, int64_t used_ms);

#endif
