# frozen_string_literal: true

require 'rubygems'

module Installer
  # The part of Ruby's own library that an image gets.
  module Standard
    # These are tools for a terminal, or `runtime/library` replaces them.
    UNUSED = %r{\A(bundler|irb|mkmf|rdoc|ruby_vm|syntax_suggest|repl_type_completor|typeprof)[-./]} #: Regexp

    # The gems that come with Ruby, but are not in its standard library.
    #: () -> Array[Gem::Specification]
    def self.bundled = Gem::Specification.reject { _1.default_gem? || _1.full_name.match?(UNUSED) }
  end
end
