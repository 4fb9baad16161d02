// SQLite's tokenizer and the tables of its parser, without the parser's actions: for
// src/storage/sqlite/text/grammar.h. sqlite.c includes this file after SQLite.

// The length of the token at `text`, which ends with a NUL. `kind` is 0 for a blank or a comment.
// `other_kind` is what the token is where `kind` does not fit, or the same.
long long rqlite_next_token(const char *text, int *kind, int *other_kind) {
  const long long length = sqlite3GetToken((const unsigned char *)text, kind);
  if (*kind == TK_SPACE || *kind == TK_COMMENT) *kind = 0;
  // SQLite looks ahead to tell these keywords from names.
  *other_kind = *kind == TK_WINDOW || *kind == TK_OVER || *kind == TK_FILTER ? TK_ID : *kind;
  return length;
}

// libSQL's ALTER TABLE t ALTER COLUMN c TO continues as ADD COLUMN does (alter_column.c). Before TO,
// the parser's stack ends with ALTER, COLUMN even if that is omitted, and the name.
#define TOKENS_OF_ALTER_COLUMN 3

// Whether `state`, below the top of the stack, is that before this name.
static int precedes_altered_column(int state) {
  static const int kTokens[] = {TK_ALTER, TK_TABLE, TK_ID, TK_ALTER, TK_ID};
  unsigned short states[16] = {0};
  int size = 1;
  for (int i = 0; i < ArraySize(kTokens); i++) {
    size = rqlite_parse_token(states, size, ArraySize(states), kTokens[i]);
  }
  return state == states[size - 2];
}

// Gives a token, or 0 for the end of the text, to the parser whose stack is `states`. It begins as
// one zero. Returns the new size of the stack; 0 after a syntax error, or if the stack exceeds
// `capacity`; -1 if the text is whole.
int rqlite_parse_token(unsigned short *states, int size, int capacity, int kind) {
  if (kind >= YYNTOKEN || kind == TK_ILLEGAL) return 0;
  if (kind == TK_TO && size > TOKENS_OF_ALTER_COLUMN && precedes_altered_column(states[size - 2])) {
    size = rqlite_parse_token(states, size - TOKENS_OF_ALTER_COLUMN, capacity, TK_ADD);
    kind = TK_COLUMNKW;
  }
  while (size < capacity) {
    YYACTIONTYPE action = yy_find_shift_action((YYCODETYPE)kind, states[size - 1]);
    if (action >= YY_MIN_REDUCE) {
      const int rule = action - YY_MIN_REDUCE;
      size += yyRuleInfoNRhs[rule];  // which is negative
      states[size] = yy_find_reduce_action(states[size - 1], yyRuleInfoLhs[rule]);
      size++;
    } else if (action <= YY_MAX_SHIFTREDUCE) {
      if (action > YY_MAX_SHIFT) action += YY_MIN_REDUCE - YY_MIN_SHIFTREDUCE;
      states[size] = action;
      return size + 1;
    } else {
      return action == YY_ACCEPT_ACTION ? -1 : 0;
    }
  }
  return 0;
}
