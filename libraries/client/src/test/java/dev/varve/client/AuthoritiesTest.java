package dev.varve.client;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Base64;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class AuthoritiesTest {

    private static final String BASE64 = """
            MIIBdTCCARugAwIBAgIUHpFC507wuhMWIaJZw3G+ZrPPGhUwCgYIKoZIzj0EAwIw
            DzENMAsGA1UEAwwEdGVzdDAgFw0yNzAxMDgxMTEzMDJaGA8yMTI2MTIxNTExMTMw
            MlowDzENMAsGA1UEAwwEdGVzdDBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABPBJ
            17kw734tOmMQGZErO7e8wKNf0OJXOL4NhW23vi8NvLs5/psZ5FACUWRG5aMUB4yW
            P5MrgoKYpBtoJ3fSYNGjUzBRMB0GA1UdDgQWBBRI6Qo7C3CAa13LcRLs+B+zrDRa
            vTAfBgNVHSMEGDAWgBRI6Qo7C3CAa13LcRLs+B+zrDRavTAPBgNVHRMBAf8EBTAD
            AQH/MAoGCCqGSM49BAMCA0gAMEUCIEy3V0IRohPOK7LjKwo7lawxvoXpHJCCpw/E
            9FHIOnVGAiEA/ZFY9+Isqqys8ds7qpsuy/uQXjuupLLkGtgm8Fxh5L4=
            """;

    @TempDir
    private Path directory;

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
    void aFileWithAByteOrderMarkIsRead(String charset) throws IOException {
        String pem = "-----BEGIN CERTIFICATE-----\n" + BASE64 + "-----END CERTIFICATE-----\n";
        Path file = Files.writeString(directory.resolve("ca.crt"), "\uFEFF" + pem + pem, Charset.forName(charset));

        assertThat(Authorities.read(file)).hasSize(2);
    }

    @Test
    void aBinaryCertificateIsRefusedWithTheRemedy() throws IOException {
        Path file =
                Files.write(directory.resolve("ca.der"), Base64.getMimeDecoder().decode(BASE64.getBytes(US_ASCII)));

        assertThatThrownBy(() -> Authorities.read(file))
                .isInstanceOf(IOException.class)
                .hasMessageContainingAll(file.toString(), "not valid UTF-8", "openssl x509 -inform DER");
    }
}
