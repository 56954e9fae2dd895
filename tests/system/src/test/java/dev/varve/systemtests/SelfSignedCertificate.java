package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;

/** The PEM files of a certificate for 127.0.0.1 and the nodes n1 to n3. It is its own authority. */
record SelfSignedCertificate(Path certificate, Path key) {

    /** Creates the files in a directory, with the JDK's keytool. */
    static SelfSignedCertificate create(Path directory)
            throws IOException, InterruptedException, GeneralSecurityException {
        Path file = directory.resolve("certificate.p12");
        Path log = directory.resolve("keytool.log");
        List<String> command = new ArrayList<>(
                List.of(Program.javaHome().resolve("bin/keytool").toString(), "-keystore", file.toString()));
        command.addAll(List.of(("-genkeypair -storepass password -alias node -keyalg EC -groupname secp256r1"
                        + " -dname CN=n1 -startdate -1d -validity 365 -ext san=dns:n1,dns:n2,dns:n3,ip:127.0.0.1")
                .split(" ")));
        assertThat(Program.exitCode(Program.start(command, log)))
                .as(Files.readString(log))
                .isZero();
        char[] password = "password".toCharArray();
        KeyStore store = KeyStore.getInstance(file.toFile(), password);
        return new SelfSignedCertificate(
                pem(
                        directory.resolve("node.crt"),
                        "CERTIFICATE",
                        store.getCertificate("node").getEncoded()),
                pem(
                        directory.resolve("node.key"),
                        "PRIVATE KEY",
                        store.getKey("node", password).getEncoded()));
    }

    private static Path pem(Path file, String label, byte[] der) throws IOException {
        String base64 = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(der);
        return writePrivate(file, "-----BEGIN %s-----\n%s\n-----END %s-----\n".formatted(label, base64, label));
    }

    /** Creates a file that only its owner can read, as a server demands for keys and secrets. */
    static Path writePrivate(Path file, String text) throws IOException {
        Files.createFile(file, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        return Files.writeString(file, text);
    }
}
