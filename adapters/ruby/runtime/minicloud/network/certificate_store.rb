# frozen_string_literal: true

module OpenSSL
  module X509
    # It remembers its certificates, which OpenSSL would not give back.
    class Store
      # A task has the roots of its node in place of these.
      OF_SYSTEM = %r{\A/etc/ssl/(certs/?|cert\.pem|certs/ca-(certificates|bundle)\.crt)\z} #: Regexp

      #: (Object) -> bool
      def self.of_system?(path) = path.to_s.match?(OF_SYSTEM)

      #: (String?, String?) -> Array[String]
      def self.read(file, folder)
        paths = [*file, *(folder && Dir["#{folder}/*"])].map(&:to_s).reject { of_system?(_1) && !File.exist?(_1) }
        paths.map { File.read(_1) }
      end

      #: () -> Array[String]
      def minicloud_certificates = @minicloud_certificates ||= []

      # Whether it trusts the roots of the system.
      #: () -> bool
      def minicloud_usual? = @minicloud_usual || false

      # Records what the node must check, and refuses what it cannot.
      module Recording
        #: (Certificate) -> Store
        def add_cert(certificate) = super.tap { minicloud_certificates << certificate.to_pem }

        #: (String) -> Store
        def add_file(path)
          return tap { set_default_paths } if Store.of_system?(path) && !File.exist?(path)

          super.tap { minicloud_certificates.concat(Store.read(path, nil)) }
        end

        #: (String) -> Store
        def add_path(path)
          set_default_paths if Store.of_system?(path)
          super.tap { minicloud_certificates.concat(Store.read(nil, path)) }
        end

        #: () -> nil
        def set_default_paths
          @minicloud_usual = true
          nil
        end

        #: (Integer) -> void
        def flags=(flags)
          @minicloud_revokes = flags.anybits?(V_FLAG_CRL_CHECK)
          super
        end

        # Whether it would look for revoked certificates.
        #: () -> bool
        def minicloud_revokes? = @minicloud_revokes || false
      end
      prepend Recording
    end
  end
end
