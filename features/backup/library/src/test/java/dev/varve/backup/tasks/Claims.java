package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.fail;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.Moments;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.catalog.PieceStream;
import dev.varve.backup.catalog.StoredPiece;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Marker;
import dev.varve.backup.repository.ObjectCipher;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.DeadlinePolicy;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.RestoreOptions;
import dev.varve.backup.restore.UserPolicy;
import dev.varve.backup.source.BackupStatus;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/**
 * The moments that the commands of the model test have reported as safe, and the checks that they are.
 *
 * <p>Restoring every moment after every step would take minutes. So a moment is restored and compared again only if
 * the objects that it needs have changed.
 */
final class Claims {

    /** The state of a store after a revision. */
    record Claim(Site site, long revision) {}

    private static final Duration DAY = Duration.ofDays(1);

    private final Bucket bucket;
    private final @Nullable ObjectCipher cipher;
    private final List<Site> sites;
    private final InstantSource clock;
    private final Duration keep;

    private final Set<Claim> safe = new LinkedHashSet<>();

    /** Each moment that was compared, with the objects from which it was restored. */
    private final Set<List<Object>> compared = new HashSet<>();

    /** The objects at the last check, their catalog, and the moments that have passed with them. */
    private List<Bucket.Stored> objects = List.of();

    private @Nullable Catalog catalog;
    private final Set<Claim> passed = new HashSet<>();
    private final Map<BackupName, List<BackupFile>> files = new HashMap<>();

    /** A prune may take what was superseded before this time for old. */
    private Instant undated = Instant.MIN;

    Claims(Bucket bucket, @Nullable ObjectCipher cipher, List<Site> sites, InstantSource clock, Duration keep) {
        this.bucket = bucket;
        this.cipher = cipher;
        this.sites = sites;
        this.clock = clock;
        this.keep = keep;
    }

    /** Returns how many restores were compared with the model. */
    int comparisons() {
        return compared.size();
    }

    void add(List<Claim> claims) {
        safe.addAll(claims);
    }

    /** The test has destroyed the objects of all moments. */
    void forget() {
        safe.clear();
    }

    Claim of(BackupName backup) {
        return new Claim(site(backup.incarnation()), backup.revision());
    }

    List<Claim> of(Moments period) {
        return between(site(period.incarnation()), period.firstRevision(), period.lastRevision());
    }

    List<Claim> of(BackupStatus status) {
        List<Claim> claims = new ArrayList<>();
        Instant archive = status.archive();
        if (archive != null) {
            claims.add(at(status, archive));
        }
        for (BackupStatus.Span span : status.periods()) {
            Claim from = at(status, span.from(), span.to());
            Claim to = at(status, span.to(), span.from());
            assertThat(to.site()).as("the store at the end of a period").isSameAs(from.site());
            claims.addAll(between(from.site(), from.revision(), to.revision()));
        }
        status.backups().stream().filter(backup -> !backup.spoiled()).forEach(backup -> claims.add(of(backup.name())));
        return claims;
    }

    private static List<Claim> between(Site site, long one, long other) {
        return LongStream.rangeClosed(Math.min(one, other), Math.max(one, other))
                .mapToObj(revision -> new Claim(site, revision))
                .toList();
    }

    /** Two stores may have told the same microsecond. The other times and the backups of the status then decide. */
    private Claim at(BackupStatus status, Instant time, Instant... others) {
        List<Long> backedUp = status.backups().stream()
                .map(backup -> backup.name().incarnation())
                .toList();
        Site site = sites.stream()
                .filter(each -> each.told.containsKey(time))
                .max(Comparator.comparing((Site each) -> each.told.keySet().containsAll(List.of(others)))
                        .thenComparingInt(each -> backedUp.lastIndexOf(each.incarnation)))
                .orElseThrow(() -> new AssertionError("The status has a time that no store has told: " + time));
        return new Claim(site, Objects.requireNonNull(site.told.get(time)));
    }

    private Site site(long incarnation) {
        return sites.stream()
                .filter(site -> site.incarnation == incarnation)
                .findAny()
                .orElseThrow();
    }

    /** Returns the last store that has a backup in the bucket, or null. */
    @Nullable
    Site followed() {
        return sites.reversed().stream()
                .filter(site -> bucket.objects.subMap("backups/0", "backups/:").keySet().stream()
                        .anyMatch(name -> name.contains(BackupName.incarnationText(site.incarnation))))
                .findFirst()
                .orElse(null);
    }

    /** The first rule: each reported moment restores exactly, unless the time to keep it has passed. */
    void checkSafeMoments() throws IOException {
        Catalog current = catalog();
        if (current != null && startsTooEarly(current)) {
            undated = clock.instant();
        }
        check(
                "A command has reported as safe",
                current,
                safe.stream().filter(this::isKept).toList());
        if (current != null) {
            checkLatest(current);
        }
    }

    /** The second rule: each moment of a status restores exactly. */
    void checkStatus(BackupStatus status) throws IOException {
        check("The status claims", catalog(), of(status));
        Instant backup = status.backup();
        if (backup != null) {
            assertThat(status.backups())
                    .as("the backups of a status with a time")
                    .isNotEmpty();
            assertThat(backup)
                    .as("the time of the last backup")
                    .isBefore(clock.instant().plus(DAY));
        }
    }

    /** Only an earlier backup shows that a time is too early. */
    private boolean startsTooEarly(Catalog catalog) {
        return catalog.backups().stream()
                .map(Backup::time)
                .filter(time -> time.isBefore(clock.instant().plus(DAY)))
                .limit(1)
                .anyMatch(time -> time.isBefore(sites.getFirst().founded.minus(DAY)));
    }

    private boolean isKept(Claim claim) {
        Site site = claim.site();
        int next = sites.indexOf(site) + 1;
        Instant cutoff = clock.instant().minus(keep).plusSeconds(5);
        List<Instant> ends = new ArrayList<>();
        if (claim.revision() < site.superseded.size()) {
            ends.add(site.superseded.get((int) claim.revision()));
        }
        if (next < sites.size()) {
            ends.add(sites.get(next).founded);
        }
        return ends.stream().allMatch(end -> end.isAfter(cutoff) && end.isAfter(undated));
    }

    private @Nullable Catalog catalog() throws IOException {
        List<Bucket.Stored> now = bucket.objects.entrySet().stream()
                .filter(object ->
                        object.getValue().bytes.length > 0 || object.getKey().contains("accepted"))
                .map(Map.Entry::getValue)
                .toList();
        if (!now.equals(objects)) {
            objects = now;
            passed.clear();
            catalog = bucket.objects.containsKey(Marker.OBJECT)
                    ? Catalog.read(OpenRepository.open(bucket.copy(), cipher))
                    : null;
        }
        return catalog;
    }

    private void check(String subject, @Nullable Catalog catalog, List<Claim> claims) {
        for (Claim claim : claims) {
            try {
                if (catalog == null) {
                    throw new BackupException("There is no repository.");
                }
                if (passed.add(claim) && compared.add(needs(catalog, claim))) {
                    // A claim is about keys. A later gap may hide changes of users.
                    Moment moment = new Moment.AtRevision(claim.site().incarnation, claim.revision());
                    RestoreOptions options = new RestoreOptions(moment, DeadlinePolicy.KEEP, UserPolicy.OLD);
                    assertThat(Scene.restored(catalog.repository(), options))
                            .as("%s %s", subject, text(claim))
                            .isEqualTo(Scene.expected(claim.site().server.model, claim.revision()));
                }
            } catch (IOException e) {
                fail(subject + " " + text(claim) + ", which cannot be restored: " + e.getMessage(), e);
            }
        }
    }

    private String text(Claim claim) {
        return "revision " + claim.revision() + " of store " + sites.indexOf(claim.site());
    }

    /** Returns a moment with the objects from which it is restored. */
    private List<Object> needs(Catalog catalog, Claim claim) throws IOException {
        Period period = catalog.periods().reversed().stream()
                .filter(each -> each.incarnation() == claim.site().incarnation)
                .filter(each -> each.firstRevision() <= claim.revision() && claim.revision() <= each.lastRevision())
                .findFirst()
                .orElseThrow(() -> new BackupException("No period has it. Damage: " + catalog.damage()));
        Backup backup = period.backups().reversed().stream()
                .filter(each -> each.revision() <= claim.revision())
                .findFirst()
                .orElseThrow();
        List<Object> needs = new ArrayList<>(List.of(claim, backup.checkpoint()));
        needs.add(bucket.objects.get(Marker.OBJECT));
        if (!files.containsKey(backup.name())) {
            files.put(
                    backup.name(),
                    catalog.repository().description(backup.name()).files());
        }
        Objects.requireNonNull(files.get(backup.name())).forEach(file -> needs.add(bucket.objects.get(file.object())));
        PieceStream pieces = catalog.pieces(period, backup.checkpoint().index());
        for (long revision = backup.revision(); revision < claim.revision(); ) {
            StoredPiece piece = Objects.requireNonNull(pieces.next());
            needs.add(bucket.objects.get(piece.name().object()));
            revision = piece.name().lastRevision();
        }
        return needs;
    }

    /** The latest moment is of the store that was accepted last, and has all its safe writes, however old they are. */
    private void checkLatest(Catalog catalog) throws IOException {
        Site site = followed();
        if (site == null || catalog.periods().isEmpty()) {
            return;
        }
        Period last = catalog.periods().getLast();
        assertThat(sites.indexOf(site(last.incarnation())))
                .as("the store that 'latest' restores")
                .isEqualTo(sites.indexOf(site));
        safe.stream()
                .filter(claim -> claim.site().equals(site))
                .map(Claim::revision)
                .max(Comparator.naturalOrder())
                .ifPresent(revision -> assertThat(last.lastRevision())
                        .as("the revision that 'latest' restores")
                        .isGreaterThanOrEqualTo(revision));
        check("'latest' is", catalog, List.of(new Claim(site, last.lastRevision())));
    }
}
