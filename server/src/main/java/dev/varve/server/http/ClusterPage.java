package dev.varve.server.http;

import dev.varve.protocol.JsonText;
import dev.varve.service.admin.ClusterStatus;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** The answer of {@code /v1/cluster}. */
final class ClusterPage {

    private ClusterPage() {}

    static byte[] of(ClusterStatus status) {
        StringBuilder json = new StringBuilder(512);
        json.append("{\"cluster\":");
        text(json, status.cluster());
        json.append(",\"node\":");
        text(json, status.node());
        json.append(",\"leader\":");
        text(json, status.leader());
        json.append(",\"term\":").append(status.term());
        json.append(",\"level\":").append(status.level()).append(",\"oldestVersion\":");
        text(json, status.oldestVersion());
        json.append(",\"members\":[");
        String separator = "";
        for (ClusterStatus.Member member : status.members()) {
            json.append(separator);
            member(json, member);
            separator = ",";
        }
        json.append("],\"certificates\":[");
        separator = "";
        for (ClusterStatus.Member member : status.members()) {
            for (ClusterStatus.Certificate certificate : member.certificates()) {
                json.append(separator);
                certificate(json, member.name(), certificate);
                separator = ",";
            }
        }
        return json.append("]}\n").toString().getBytes(StandardCharsets.UTF_8);
    }

    private static void member(StringBuilder json, ClusterStatus.Member member) {
        json.append("{\"id\":");
        text(json, member.name());
        json.append(",\"http\":");
        text(json, member.http());
        json.append(",\"role\":");
        text(json, member.role());
        json.append(",\"voter\":").append(member.voter());
        json.append(",\"learner\":").append(member.learner());
        json.append(",\"reachable\":").append(member.reachable());
        json.append(",\"commitIndex\":").append(member.commitIndex());
        json.append(",\"appliedIndex\":").append(member.appliedIndex());
        json.append(",\"lag\":").append(member.lag());
        json.append(",\"trouble\":");
        text(json, member.trouble());
        json.append(",\"version\":");
        text(json, member.version());
        json.append(",\"maxLevel\":").append(member.maxLevel()).append('}');
    }

    private static void certificate(StringBuilder json, String node, ClusterStatus.Certificate certificate) {
        json.append("{\"id\":");
        text(json, node);
        json.append(",\"port\":");
        text(json, certificate.port());
        json.append(",\"expires\":");
        text(json, certificate.expires().toString());
        json.append(",\"expired\":").append(certificate.expired()).append('}');
    }

    private static void text(StringBuilder json, @Nullable String text) {
        if (text == null) {
            json.append("null");
        } else {
            JsonText.quote(json, text);
        }
    }
}
