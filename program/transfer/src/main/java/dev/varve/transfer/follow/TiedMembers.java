package dev.varve.transfer.follow;

import java.util.List;
import java.util.Set;

/**
 * Makes a command select the same members of a sorted set as it did in Redis.
 *
 * <p>Members are <i>tied</i> if they have the same score, more than 256 bytes, and the same first 256 bytes. Redis
 * orders them by their names, and Varve by their digests. Redis replicates a pop as a pop, without the members. So if a
 * range of ranks ends among tied members, the script sorts those by name, and exchanges the ones that the command has
 * selected wrongly. Where that is impossible, the step fails before it writes.
 */
public final class TiedMembers {

    /** Each pop reads all members that are tied with its last one. */
    public static final int TIED_MAX = 1000;

    /** Varve orders members by so many of their first bytes. */
    public static final int ORDERED_BYTES = 256;

    private static final Set<String> COMMANDS = Set.of("ZPOPMIN", "ZPOPMAX", "ZREMRANGEBYRANK", "ZRANGESTORE", "SORT");

    private static final String PLAIN = "local apply = redis.pcall\n";

    /** Ranks count from 0 in ascending order. A member is a pair of its name and its score. */
    private static final String EXACT = """
            local call, MAX, PAGE = redis.call, %d, 32
            local WHY = ' members with equal scores and the same first 256 bytes, which Varve orders differently.'
              .. ' Stop the writers, and repeat the import with --restart.'

            local function members(key, from, to)
              local words, list = call('ZRANGE', key, from, to, 'WITHSCORES'), {}
              for i = 1, #words, 2 do list[#list + 1] = {words[i], words[i + 1]} end
              return list
            end

            local function tied(a, b)
              return #a[1] > 256 and #b[1] > 256 and a[2] == b[2] and a[1]:sub(1, 256) == b[1]:sub(1, 256)
            end

            -- Adds the members from a rank on, upwards or downwards, while they are tied with the given one.
            local function gather(run, key, size, like, rank, step)
              while rank >= 0 and rank < size and #run <= MAX do
                local far = math.max(0, rank + step * (PAGE - 1))
                local page = members(key, math.min(rank, far), math.max(rank, far))
                for i = step > 0 and 1 or #page, step > 0 and #page or 1, step do
                  if not tied(like, page[i]) then return end
                  page[i].rank, run[#run + 1], rank = rank, page[i], rank + step
                end
              end
            end

            -- Returns the members that are tied across the cut below a rank, each with its rank in Redis.
            local function across(key, size, rank)
              local run, pair = {}, rank > 0 and rank < size and members(key, rank - 1, rank)
              if pair and tied(pair[1], pair[2]) then
                gather(run, key, size, pair[1], rank - 1, -1)
                local first = rank - #run
                gather(run, key, size, pair[1], rank, 1)
                table.sort(run, function(a, b) return a[1] < b[1] end)
                for i, member in ipairs(run) do member.due = first + i - 1 end
              end
              return run
            end

            local function between(size, from, to)
              from, to = from + 0, to + 0
              return math.max(0, from < 0 and size + from or from), math.min(size - 1, to < 0 and size + to or to)
            end

            -- Each function returns the first and the last rank that its command selects.
            local ranks = {}
            function ranks.ZPOPMIN(size, w) return 0, (w[3] or 1) - 1 end
            function ranks.ZPOPMAX(size, w) return size - (w[3] or 1), size - 1 end
            function ranks.ZREMRANGEBYRANK(size, w) return between(size, w[3], w[4]) end
            function ranks.ZRANGESTORE(size, w)
              local at = {}
              for i = 6, #w do at[w[i]:upper()] = i end
              local from, to, first, count = 0, -1, 0, size
              if not at.BYSCORE and not at.BYLEX then
                from, to = between(size, w[4], w[5])
              elseif at.LIMIT then
                local counter, min, max = at.BYLEX and 'ZLEXCOUNT' or 'ZCOUNT', w[at.REV and 5 or 4], w[at.REV and 4 or 5]
                local limit = w[at.LIMIT + 2] + 0
                first, count = size - call(counter, w[3], min, at.BYLEX and '+' or '+inf'), call(counter, w[3], min, max)
                from = w[at.LIMIT + 1] + 0
                to = from < 0 and from - 1 or limit < 0 and count - 1 or math.min(count, from + limit) - 1
              end
              if at.REV then from, to = count - 1 - to, count - 1 - from end
              return first + from, first + to
            end

            -- With a BY that has no star, SORT keeps the order of a sorted set.
            local function keepsTies(size, w)
              local keeps = false
              for i = 3, #w - 1 do keeps = keeps or w[i]:upper() == 'BY' and not w[i + 1]:find('*', 1, true) end
              for rank = 0, keeps and size - 2 or -1, PAGE do
                local page = members(w[2], rank, rank + PAGE)
                for i = 2, #page do
                  if tied(page[i - 1], page[i]) then return true end
                end
              end
            end

            local function apply(name, ...)
              name = name:upper()
              local w, stores = (ranks[name] or name == 'SORT') and {name, ...}, name == 'ZRANGESTORE'
              local key = w and w[stores and 3 or 2]
              local size = w and redis.pcall('ZCARD', key)
              if type(size) ~= 'number' then
                return redis.pcall(name, ...)
              elseif name == 'SORT' then
                return keepsTies(size, w) and {err = 'it keeps the order of' .. WHY} or redis.pcall(name, ...)
              end
              -- Arguments that make no range are left to the command, which names their flaw.
              local isRange, from, to = pcall(ranks[name], size, w)
              local runs = isRange and from <= to and {across(key, size, from), across(key, size, to + 1)} or {}
              local added, removed = {}, {}
              for _, run in ipairs(runs) do
                if #run > MAX then return {err = 'it chooses among more than ' .. MAX .. WHY} end
                for _, member in ipairs(run) do
                  local isDue = member.due >= from and member.due <= to
                  if stores or isDue ~= (member.rank >= from and member.rank <= to) then
                    table.insert(isDue == stores and added or removed, member)
                  end
                end
              end
              local reply = redis.pcall(name, ...)
              if type(reply) ~= 'table' or not reply.err then
                -- In this order the set is never empty, so it keeps its deadline.
                for _, member in ipairs(added) do call('ZADD', w[2], member[2], member[1]) end
                for _, member in ipairs(removed) do call('ZREM', w[2], member[1]) end
              end
              return reply
            end
            """.formatted(TIED_MAX);

    private TiedMembers() {}

    /** Returns a script with the function {@code apply} before it. That takes the words of one of these steps. */
    static String script(String body, List<Step> steps) {
        for (Step step : steps) {
            if (COMMANDS.contains(Rewriter.upper(step.words().getFirst()))) {
                return EXACT + body;
            }
        }
        return PLAIN + body;
    }
}
