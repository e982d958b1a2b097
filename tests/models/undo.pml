/* SPDX-License-Identifier: Apache-2.0
 *
 * A group's log with undo, as in ring/consensus/: three members, one key, and any cuts.
 * scripts/models checks it.
 *
 * A leader runs a write before its entry is committed. If a later leader's log lacks the entry, the
 * key is dirty until a copy from a caught-up member has replaced it. A member's log is the number of
 * committed writes in it, the term of its last entry, and perhaps one write of its own: with three
 * members, an entry is committed once a follower has it together with an entry of the leader's term.
 * A key is the set of committed writes that it has. Any step may be put off for ever, which is a cut.
 *
 * With LOSS, one member loses its key once. If none is caught up then, the last one that has served
 * proposes its write again.
 *
 * Planted mistakes: ANY_PROPOSES, SERVES_ALONE, TRIMS_PAST_WITNESS, TRIMS_WHEN_DEPOSED, COPIES_FROM_ANY
 * and NO_REPLAY. FORGETS_AT_ONCE is the undo that deletes a key in order to pull it again, and needs
 * no witness. It is judged only by what clients read.
 */
#define MEMBERS 3
#define TERMS 4
#ifndef WRITES
#define WRITES 2
#endif
#define NONE 255

byte term, writes;
byte promised[MEMBERS], leads[MEMBERS], last_term[MEMBERS], stored[MEMBERS], base[MEMBERS];
bool has_own[MEMBERS];       /* An uncommitted write, in its log and in its key. */
bool is_ready[MEMBERS];      /* The first entry of its term is committed. */
byte key[MEMBERS] = 1;       /* Bit 0 is a write that all logs have trimmed. */
bool is_dirty[MEMBERS], lacks[MEMBERS];
byte witness[MEMBERS] = NONE, witnessed[MEMBERS];  /* A follower is told the second. */
byte copy[MEMBERS] = NONE, copied_at[MEMBERS];
#ifdef LOSS
bool has_lost;
byte served;                 /* The last term with a request. No member knows it. */
byte wrote_in[MEMBERS], wrote_after[MEMBERS];  /* Of the write that is its own, or rejected. */

#define SUFFIX(m) (is_dirty[m] && !lacks[m] && wrote_after[m] == stored[m] -> wrote_in[m] : 0)
#ifdef ANY_PROPOSES
#define IS_LATEST(m) (SUFFIX(m) != 0)
#else
#define IS_LATEST(m) \
  (SUFFIX(m) != 0 && SUFFIX(m) >= SUFFIX(0) && SUFFIX(m) >= SUFFIX(1) && SUFFIX(m) >= SUFFIX(2))
#endif
#endif

#define THROUGH(n) ((2 << (n)) - 1)
#define BETWEEN(a, b) (THROUGH(b) & ~THROUGH(a))
#define IS_CAUGHT_UP(m) (!is_dirty[m] && !lacks[m])
#define IS_CLEAN(m) (IS_CAUGHT_UP(m) && !has_own[m])
#define IS_NONE_CAUGHT_UP (!IS_CAUGHT_UP(0) && !IS_CAUGHT_UP(1) && !IS_CAUGHT_UP(2))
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
#define TRIMS_ALL(m) (leads[m] == 0 && IS_CAUGHT_UP(m))
#else
#define TRIMS_ALL(m) false
#endif
#ifdef COPIES_FROM_ANY
#define IS_SOURCE(m) (!is_dirty[m] && !has_own[m])
#else
#define IS_SOURCE(m) IS_CLEAN(m)
#endif

inline step_down(m) {
  leads[m] = 0; is_ready[m] = false; witness[m] = NONE
}

inline forget_write(m) {
#ifdef LOSS
  wrote_in[m] = 0; wrote_after[m] = 0;
#endif
  has_own[m] = false; is_dirty[m] = false; copy[m] = NONE; copied_at[m] = 0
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
            forget_write(me); writes++; stored[me]++; key[me] = key[me] | 1 << writes
       :: else
       fi;
       key[other] = key[other] | BETWEEN(stored[other], stored[me]);
       stored[other] = stored[me]; last_term[other] = leads[me]; is_ready[me] = true;
       if
       :: IS_CAUGHT_UP(other) -> witness[me] = other; witnessed[me] = stored[other]
       :: !IS_CAUGHT_UP(other) && witness[me] == other -> witness[me] = NONE; witnessed[me] = 0
       :: else
       fi;
       if
       :: witness[me] != other -> witnessed[other] = witnessed[me]
       :: witness[me] == other && IS_CAUGHT_UP(me) -> witnessed[other] = stored[me]
       :: else
       fi
     }
  :: d_step {  /* A client reads the key, and writes it. */
       is_ready[me] && IS_CLEAN(me) && HAS_WITNESS(me) && stored[me] < WRITES ->
       assert((key[me] & THROUGH(stored[me])) == THROUGH(stored[me]));
       has_own[me] = true;
#if defined(LOSS)
       wrote_in[me] = leads[me]; wrote_after[me] = stored[me];
       served = (leads[me] > served -> leads[me] : served)
#elif !defined(FORGETS_AT_ONCE)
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
       key[me] = copy[me]; forget_write(me)
     }
  :: d_step {
       lacks[me] && !is_dirty[me] && IS_CLEAN(other) && stored[other] >= stored[me] ->
       key[me] = key[me] | key[other]; lacks[me] = false
     }
#ifdef LOSS
  :: d_step {
       !has_lost -> has_lost = true; step_down(me); forget_write(me); key[me] = 0; lacks[me] = true
     }
  :: d_step {  /* No client has seen a key without this write since it was run. */
       is_ready[me] && IS_NONE_CAUGHT_UP && IS_LATEST(me) ->
       assert(wrote_in[me] >= served);
       is_dirty[me] = false; copy[me] = NONE; copied_at[me] = 0;
       has_own[me] = true; wrote_in[me] = leads[me]
     }
#endif
  :: d_step {  /* The last resort: the leader pulls from all. Cuts alone must give no reason for it. */
#ifdef LOSS
       SUFFIX(0) + SUFFIX(1) + SUFFIX(2) == 0 &&
#endif
       is_ready[me] && IS_NONE_CAUGHT_UP ->
       key[me] = key[0] | key[1] | key[2]; lacks[me] = false;
#if defined(LOSS)
       assert(!is_dirty[0] && !is_dirty[1] && !is_dirty[2] && key[me] == THROUGH(writes))
#elif !defined(FORGETS_AT_ONCE)
       assert(false)
#endif
     }
  od
}
