<!-- Fetches the Aeron release that the interop tests run against. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
    <modelVersion>4.0.0</modelVersion>
    <groupId>tern</groupId>
    <artifactId>interop-peer</artifactId>
    <version>1</version>
    <packaging>pom</packaging>
    <dependencies>
        <dependency>
            <groupId>io.aeron</groupId>
            <artifactId>aeron-all</artifactId>
            <version>1.47.4</version>
        </dependency>
    </dependencies>
</project>
