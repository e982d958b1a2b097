/* SPDX-License-Identifier: Apache-2.0
 *
 * A group's log with undo, as in ring/consensus/: three members, one key, and any cuts.
 * scripts/models checks it.
 *
 * A leader runs a write before its entry is committed. If a later leader's log lacks the entry, the
 * key is dirty until a copy from a whole member has replaced it. A member's log is the number of
 * committed writes in it, the term of its last entry, and perhaps one write of its own: with three
 * members, an entry is committed once a follower has it together with an entry of the leader's term.
 * A key is the set of committed writes that it has. Any step may be put off for ever, which is a cut.
 *
 * Planted mistakes: SERVES_ALONE, TRIMS_PAST_WITNESS, TRIMS_WHEN_DEPOSED, COPIES_FROM_ANY and
 * NO_REPLAY. FORGETS_AT_ONCE is the undo that deletes a key in order to pull it again, and needs no
 * witness. It is judged only by what clients read.
 */
#define MEMBERS 3
#define TERMS 4
#define WRITES 2
#define NONE 255

byte term, writes;
byte promised[MEMBERS], leads[MEMBERS], last_term[MEMBERS], stored[MEMBERS], base[MEMBERS];
bool has_own[MEMBERS];       /* An uncommitted write, in its log and in its key. */
bool is_ready[MEMBERS];      /* The first entry of its term is committed. */
byte key[MEMBERS] = 1;       /* Bit 0 is a write that all logs have trimmed. */
bool is_dirty[MEMBERS], lacks[MEMBERS];
byte witness[MEMBERS] = NONE, witnessed[MEMBERS];  /* A follower is told the second. */
byte copy[MEMBERS] = NONE, copied_at[MEMBERS];

#define THROUGH(n) ((2 << (n)) - 1)
#define BETWEEN(a, b) (THROUGH(b) & ~THROUGH(a))
#define IS_WHOLE(m) (!is_dirty[m] && !lacks[m])
#define IS_CLEAN(m) (IS_WHOLE(m) && !has_own[m])
#define LENGTH(m) (stored[m] + has_own[m])
#define IS_UP_TO_DATE(a, b) \
  (last_term[a] > last_term[b] || last_term[a] == last_term[b] && LENGTH(a) >= LENGTH(b))
#define REACHES(a, b) (leads[a] != 0 && promised[b] <= leads[a])

#if defined(SERVES_ALONE) || defined(FORGETS_AT_ONCE)
#define HAS_WITNESS(m) true
#else
#define HAS_WITNESS(m) (witness[m] != NONE)
#endif
#if defined(TRIMS_PAST_WITNESS) || defined(FORGETS_AT_ONCE)
#define TRIMS_ALL(m) true
#elif defined(TRIMS_WHEN_DEPOSED)
#define TRIMS_ALL(m) (leads[m] == 0 && IS_WHOLE(m))
#else
#define TRIMS_ALL(m) (leads[m] == 0 && IS_CLEAN(m))
#endif
#ifdef COPIES_FROM_ANY
#define IS_SOURCE(m) (!is_dirty[m] && !has_own[m])
#else
#define IS_SOURCE(m) IS_CLEAN(m)
#endif

inline step_down(m) {
  leads[m] = 0; is_ready[m] = false; witness[m] = NONE
}

inline follow(f, l) {
  promised[f] = leads[l];
  step_down(f);
  if
  :: has_own[f] ->
       has_own[f] = false;
#ifdef FORGETS_AT_ONCE
       key[f] = 0; lacks[f] = true
#else
       is_dirty[f] = true; copy[f] = NONE; copied_at[f] = 0
#endif
  :: else
  fi
}

active [MEMBERS * (MEMBERS - 1)] proctype pair() {
  byte me = _pid % MEMBERS;
  byte other = (_pid + 1 + _pid / MEMBERS) % MEMBERS;
  do
  :: d_step {  /* The other elects it. */
       term < TERMS && leads[me] == 0 && IS_UP_TO_DATE(me, other) ->
       term++;
       step_down(other);
       promised[me] = term; promised[other] = term; leads[me] = term; last_term[me] = term;
       witnessed[me] = 0;
       assert(stored[me] == writes)
     }
  :: d_step { leads[me] != 0 -> step_down(me) }
  :: d_step {  /* The other is told to skip what has been trimmed. */
       REACHES(me, other) && stored[other] < base[me] ->
       follow(other, me);
       lacks[other] = true; stored[other] = base[me]; base[other] = base[me]
     }
  :: d_step {  /* The other gets the whole log, which commits it. */
       REACHES(me, other) && stored[other] >= base[me] ->
       follow(other, me);
       if
       :: has_own[me] ->
            has_own[me] = false; writes++; stored[me]++; key[me] = key[me] | 1 << writes
       :: else
       fi;
       key[other] = key[other] | BETWEEN(stored[other], stored[me]);
       stored[other] = stored[me]; last_term[other] = leads[me]; is_ready[me] = true;
       if
       :: IS_WHOLE(other) -> witness[me] = other; witnessed[me] = stored[other]
       :: !IS_WHOLE(other) && witness[me] == other -> witness[me] = NONE; witnessed[me] = 0
       :: else
       fi;
       witnessed[other] = witnessed[me]
     }
  :: d_step {  /* A client reads the key, and writes it. */
       is_ready[me] && IS_CLEAN(me) && HAS_WITNESS(me) && stored[me] < WRITES ->
       assert((key[me] & THROUGH(stored[me])) == THROUGH(stored[me]));
       has_own[me] = true;
#ifndef FORGETS_AT_ONCE
       assert(IS_CLEAN(0) || IS_CLEAN(1) || IS_CLEAN(2))
#endif
     }
  :: d_step { !is_dirty[me] && TRIMS_ALL(me) -> base[me] = stored[me] }
  :: d_step { !is_dirty[me] && witnessed[me] > base[me] -> base[me] = witnessed[me] }

  :: d_step {
       is_dirty[me] && IS_SOURCE(other) && stored[other] >= base[me] ->
       copy[me] = key[other]; copied_at[me] = stored[other]
     }
  :: d_step {  /* The swap. Nothing that is committed goes with it. */
       copy[me] != NONE && copied_at[me] >= base[me] ->
#ifndef NO_REPLAY
       copy[me] = copy[me] | BETWEEN(copied_at[me], stored[me]);
#endif
       assert((key[me] & THROUGH(stored[me]) & ~copy[me]) == 0);
       key[me] = copy[me]; copy[me] = NONE; copied_at[me] = 0; is_dirty[me] = false
     }
  :: d_step {
       lacks[me] && !is_dirty[me] && IS_CLEAN(other) && stored[other] >= stored[me] ->
       key[me] = key[me] | key[other]; lacks[me] = false
     }
  :: d_step {  /* The last resort, for which cuts alone must give no reason. */
       leads[me] != 0 && !IS_WHOLE(0) && !IS_WHOLE(1) && !IS_WHOLE(2) ->
#ifndef FORGETS_AT_ONCE
       assert(false);
#endif
       key[me] = key[0] | key[1] | key[2]; lacks[me] = false
     }
  od
}
