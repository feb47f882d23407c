# frozen_string_literal: true

module Minicloud
  # Refuses any time zone but UTC, which is the only one that the C library of ruby.wasm knows.
  module Zone
    UTC = %r{\A:?((Etc/)?(UTC0?|GMT0?)|/etc/localtime)?\z} #: Regexp

    #: () -> void
    def self.check_variable
      check(ENV.fetch('TZ', ''))
    rescue NotImplementedError => e
      abort e.message
    end

    #: (String?) -> void
    def self.check(zone)
      return if zone.to_s.match?(UTC)

      raise NotImplementedError, "Ruby does not support TZ=#{zone} in a task: set TZ=UTC, and use the gems tzinfo and tzinfo-data"
    end

    %i[[]= store].each do |method|
      define_method(method) do |name, value|
        Zone.check(value) if name == 'TZ'
        super(name, value)
      end
    end

    %i[update merge! replace].each do |method|
      define_method(method) do |*hashes, &block|
        super(*hashes, &block).tap { Zone.check(fetch('TZ', '')) }
      end
    end
    ENV.singleton_class.prepend(self)
  end
end
