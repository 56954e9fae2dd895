package dev.varve.quotas;

import dev.varve.http.Feature;
import dev.varve.http.Node;
import dev.varve.http.net.Services;
import dev.varve.http.routes.Endpoint;
import dev.varve.service.admin.Questions;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** Plugs the quotas into a node: their enforcement, routes, metrics and checks. */
public final class QuotaFeature implements Feature {
    /** Null until the start. */
    private volatile @Nullable QuotaAdmin admin;

    @Override
    public List<Endpoint> routes() {
        return new QuotaEndpoints(() -> Objects.requireNonNull(admin, "the quotas are not enforced yet")).all();
    }

    @Override
    public void start(Node node) {
        Services services = node.services();
        Questions questions = services.admin().questions();
        QuotaKeeper keeper = new QuotaKeeper(
                node.served(),
                node.options().cluster() == null ? null : questions,
                node.environment(),
                node.services().keys().root()::noteIn,
                services.evictedKeys());
        QuotaAdmin quotas = new QuotaAdmin(node.served(), services.audit(), keeper);
        admin = quotas;
        questions.answer(Questions.Topic.QUOTAS, asked -> CompletableFuture.completedFuture(keeper.answer(asked)));
        keeper.look();
        node.loops().repeat(keeper::look, QuotaKeeper.LOOK_MILLIS);
        services.metrics().add(() -> QuotaMetrics.collect(quotas));
        node.addChecks(_ -> CompletableFuture.completedFuture(QuotaChecks.check(
                quotas.uses(), quotas.trouble(), node.served().view().node())));
    }

    @Override
    public void close() {
        QuotaAdmin started = admin;
        if (started != null) {
            started.close();
        }
    }
}
